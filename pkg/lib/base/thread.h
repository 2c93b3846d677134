/*
 * Starting threads, parallel-for, and the assertion that an object is used by one thread only. With
 * thread_pool.h and keyed_mutex.h, this is the one way to use threads (docs/internals/threads.md).
 *
 * Threads: any.
 */
#ifndef KATENA_BASE_THREAD_H
#define KATENA_BASE_THREAD_H

#include "base/err.h"

#include <assert.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

/* The signals that a thread blocks from its first instruction on, in addition to those of its creator. */
enum thread_signals { THREAD_BLOCK_NONE, THREAD_BLOCK_SIGPIPE, THREAD_BLOCK_ALL };

struct thread_options {
    const char *name;  /* for top and gdb; Linux keeps 15 bytes */
    size_t stack_size; /* 0: the default of the process */
    enum thread_signals signals;
    int nice; /* added to the nice value of the process; 0: the thread has its creator's */
};

/* Options as an argument: THREAD("dns"), or THREAD("dns", .stack_size = 512 * 1024). */
#define THREAD(...) (&(const struct thread_options){.name = __VA_ARGS__})

/* Runs fn(arg) on a new thread, which the caller ends with pthread_join. If thread is NULL, it is detached.
 * ERR_UNAVAILABLE: the system has no resources for a thread, and fn is not called. */
int thread_start(pthread_t *thread, const struct thread_options *options, void *(*fn)(void *), void *arg,
                 struct err *err) __attribute__((warn_unused_result));

/* For a caller that can neither report a failure nor work without the thread: the process ends, as it does
 * without memory. */
void thread_start_or_abort(pthread_t *thread, const struct thread_options *options, void *(*fn)(void *),
                           void *arg);

/* Calls fn(arg, i) for each i below count, up to width of them at once, and returns when all have returned.
 * They begin in ascending order. The caller's thread takes part, so all calls are made even if no other
 * thread can be started. */
void thread_parallel_for(const struct thread_options *options, size_t count, size_t width,
                         void (*fn)(void *arg, size_t i), void *arg);

/* Embedded in an object that only one thread may use. Zeroed, it has no owner. */
struct thread_owner {
    _Atomic pthread_t thread;
};

/* Asserts that the calling thread is the owner. It becomes the owner if there is none. */
#define THREAD_ASSERT_OWNER(owner) assert(thread_owner_claim(owner))
bool thread_owner_claim(struct thread_owner *owner); /* false: another thread is the owner */
/* Hands the object over to the next thread that uses it. */
void thread_owner_release(struct thread_owner *owner);

#endif
