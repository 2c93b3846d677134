/*
 * The thread pool, with timers. It grows when tasks block and shrinks when threads are idle, so below its
 * limit of threads no task delays another. A pool that was never used has no thread.
 *
 * A task runs on one thread at a time. If it is scheduled while it runs, it runs again afterwards. Tasks that
 * are due at the same time begin in the order in which they were scheduled. The owner embeds struct task.
 *
 * Threads: any. The pool holds no lock while it calls a task.
 */
#ifndef KATENA_BASE_THREAD_POOL_H
#define KATENA_BASE_THREAD_POOL_H

#include "base/thread.h"

#include <stdint.h>

#define POOL_NEVER INT64_MAX
#define POOL_RELEASE (-1)

struct pool_options {
    struct thread_options thread; /* the name outlives the pool */
    int threads_max;
    int64_t idle_us;        /* a thread exits after so long without work, unless a timer needs it */
    bool keep_one;          /* the last idle thread stays, so that a failed start strands no task */
    void (*on_empty)(void); /* called by the last thread as it exits, but not in pool_stop; may be NULL */
};

/* The members belong to the pool. */
struct task {
    int64_t (*run)(struct task *task);
    void (*release)(struct task *task);
    struct task *next;
    int64_t due_us;
    int64_t again_us; /* scheduled while it runs; POOL_NEVER: not */
    bool queued, running;
    bool cancelled; /* while it runs */
    bool released;
};

/* run returns when to run again: a time of clock_mono_us, POOL_NEVER, or POOL_RELEASE. After the last, the
 * task never runs again, and release is called, which may free it. Other tasks need no release. */
void task_init(struct task *task, int64_t (*run)(struct task *), void (*release)(struct task *));

struct pool;

struct pool *pool_new(const struct pool_options *options);
/* Drops the queued tasks without releasing them, starts no others, and waits until all threads have exited.
 * Not on a thread of the pool. */
void pool_stop(struct pool *pool);
void pool_free(struct pool *pool); /* stops it first */

/* Runs the task at due_us (0: now), or earlier if it is already due earlier. False: the pool has no thread.
 * Unless it has stopped, the task stays queued, and the next call tries again to start one. */
bool pool_schedule(struct pool *pool, struct task *task, int64_t due_us);

/* Waits for the task's run in progress, and takes it out of the queue. Not from within that run, and not for
 * a task that may be released meanwhile. */
void pool_cancel(struct pool *pool, struct task *task);

/* For a loop that must not wait in the queue: calls fn(arg) on a new thread of the pool, even if pool_stop
 * follows at once. Fails with ERR_GONE after pool_stop, ERR_TOO_MANY at the limit, or as thread_start. */
int pool_spawn(struct pool *pool, void (*fn)(void *arg), void *arg, struct err *err)
    __attribute__((warn_unused_result));

#endif
