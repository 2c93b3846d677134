/*
 * See thread_pool.h. The queue is a list ordered by time: it has a few hundred entries at most.
 *
 * The invariant: while the queue is not empty, a thread that runs no task waits for its head. Whoever inserts
 * a task, and a thread that stops waiting (to run a task, or to exit), restores that with ensure_waiter.
 * test/sim/pool checks this file under a seeded scheduler, and that each of those calls is needed.
 */
#include "base/thread_pool.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

#include <time.h>

struct pool {
    struct pool_options options;
    pthread_mutex_t lock;
    pthread_cond_t work;    /* the head of the queue has changed, or the pool stops */
    pthread_cond_t settled; /* a run has ended, or a thread */
    struct task *head;
    int threads;
    int idle;         /* threads that wait for `work` */
    int starting;     /* threads that were started for the queue, and have not looked at it yet */
    pthread_t exited; /* the last thread that has left: the next one joins it, or pool_stop. 0: none */
    bool stopping;
};

/* ---- the queue; the lock is held ---- */

static void queue_remove(struct pool *pool, struct task *task)
{
    if (!task->queued)
        return;
    struct task **at = &pool->head;
    while (*at != task)
        at = &(*at)->next;
    *at = task->next;
    task->queued = false;
}

static void queue_insert(struct pool *pool, struct task *task, int64_t due_us)
{
    assert(!task->queued && !task->running);
    struct task **at = &pool->head;
    while (*at && (*at)->due_us <= due_us)
        at = &(*at)->next;
    task->due_us = due_us;
    task->next = *at;
    task->queued = true;
    *at = task;
}

/* ---- threads; the lock is held, except in their main functions ---- */

static int add_thread(struct pool *pool, void *(*fn)(void *), void *arg, struct err *err)
{
    pthread_t thread;
    int rc = thread_start(&thread, &pool->options.thread, fn, arg, err);
    pool->threads += !rc;
    return rc;
}

static void *waiter_main(void *arg);

/* An idle thread may be waiting for a later head, or without a timeout. */
static void ensure_waiter(struct pool *pool)
{
    struct err err;
    if (pool->idle) {
        pthread_cond_signal(&pool->work);
    } else if (!pool->starting && pool->threads < pool->options.threads_max) {
        if (add_thread(pool, waiter_main, pool, &err))
            log_error("thread", "%s", err.message);
        else
            pool->starting++;
    }
}

static void wait_until(struct pool *pool, int64_t until_us)
{
    const struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    pool->idle++;
    if (until_us == POOL_NEVER)
        pthread_cond_wait(&pool->work, &pool->lock);
    else
        pthread_cond_clockwait(&pool->work, &pool->lock, CLOCK_MONOTONIC, &at);
    pool->idle--;
}

/* Waits until the head is due. False: this thread is to exit. */
static bool wait_for_work(struct pool *pool)
{
    int64_t now_us = clock_mono_us(), exit_us = now_us + pool->options.idle_us;
    for (; !pool->stopping; now_us = clock_mono_us()) {
        int64_t due_us = pool->head ? pool->head->due_us : POOL_NEVER;
        if (due_us <= now_us)
            return true;
        bool stays = !pool->idle && (pool->head || pool->options.keep_one);
        if (!stays && exit_us <= now_us)
            return false;
        wait_until(pool, stays || due_us < exit_us ? due_us : exit_us);
    }
    return false;
}

static void run_task(struct pool *pool, struct task *task)
{
    task->running = true;
    task->cancelled = false;
    task->again_us = POOL_NEVER;
    pthread_mutex_unlock(&pool->lock);
    int64_t next_us = task->run(task);
    pthread_mutex_lock(&pool->lock);
    task->running = false;
    if (next_us == POOL_RELEASE) {
        task->released = true;
        pthread_mutex_unlock(&pool->lock);
        task->release(task);
        pthread_mutex_lock(&pool->lock);
    } else {
        if (task->again_us < next_us)
            next_us = task->again_us;
        if (next_us != POOL_NEVER && !task->cancelled)
            queue_insert(pool, task, next_us); /* this thread is about to wait for it */
    }
    pthread_cond_broadcast(&pool->settled);
}

/* Releases the lock, after which the pool may be gone. */
static void leave(struct pool *pool)
{
    pthread_t previous = pool->exited;
    pool->exited = pthread_self();
    pool->threads--;
    void (*on_empty)(void) = pool->threads || pool->stopping ? NULL : pool->options.on_empty;
    pthread_cond_broadcast(&pool->settled);
    pthread_mutex_unlock(&pool->lock);
    if (previous)
        pthread_join(previous, NULL);
    if (on_empty)
        on_empty();
}

static void serve_and_leave(struct pool *pool)
{
    while (wait_for_work(pool)) {
        struct task *task = pool->head;
        queue_remove(pool, task);
        if (pool->head)
            ensure_waiter(pool); /* the task may block */
        run_task(pool, task);
    }
    if (pool->head && !pool->stopping)
        ensure_waiter(pool); /* the others may not have seen this head */
    leave(pool);
}

static void *waiter_main(void *arg)
{
    struct pool *pool = arg;
    pthread_mutex_lock(&pool->lock);
    pool->starting--;
    serve_and_leave(pool);
    return NULL;
}

struct spawned {
    struct pool *pool;
    void (*fn)(void *arg);
    void *arg;
};

static void *spawned_main(void *arg)
{
    mem_auto struct spawned *spawned = arg;
    spawned->fn(spawned->arg);
    pthread_mutex_lock(&spawned->pool->lock);
    serve_and_leave(spawned->pool);
    return NULL;
}

/* ---- the interface ---- */

void task_init(struct task *task, int64_t (*run)(struct task *), void (*release)(struct task *))
{
    *task = (struct task){.run = run, .release = release, .again_us = POOL_NEVER};
}

struct pool *pool_new(const struct pool_options *options)
{
    assert(options->threads_max > 0 && options->idle_us >= 0);
    struct pool *pool = mem_zalloc(sizeof(*pool));
    pool->options = *options;
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->work, NULL);
    pthread_cond_init(&pool->settled, NULL);
    return pool;
}

void pool_stop(struct pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    pool->stopping = true;
    pthread_cond_broadcast(&pool->work);
    while (pool->threads > 0)
        pthread_cond_wait(&pool->settled, &pool->lock);
    while (pool->head)
        queue_remove(pool, pool->head);
    pthread_t last = pool->exited;
    pool->exited = 0;
    pthread_mutex_unlock(&pool->lock);
    if (last)
        pthread_join(last, NULL);
}

void pool_free(struct pool *pool)
{
    pool_stop(pool);
    pthread_mutex_destroy(&pool->lock);
    pthread_cond_destroy(&pool->work);
    pthread_cond_destroy(&pool->settled);
    free(pool);
}

bool pool_schedule(struct pool *pool, struct task *task, int64_t due_us)
{
    pthread_mutex_lock(&pool->lock);
    if (pool->stopping || task->released) {
        /* it never runs again */
    } else if (task->running) {
        if (due_us < task->again_us)
            task->again_us = due_us;
    } else if (!task->queued || due_us < task->due_us) {
        queue_remove(pool, task);
        queue_insert(pool, task, due_us);
        ensure_waiter(pool); /* this may be a new head */
    } else if (!pool->threads) {
        ensure_waiter(pool); /* a start has failed */
    }
    bool has_thread = pool->threads > 0;
    pthread_mutex_unlock(&pool->lock);
    return has_thread;
}

void pool_cancel(struct pool *pool, struct task *task)
{
    pthread_mutex_lock(&pool->lock);
    while (task->running) {
        task->cancelled = true; /* or a task that is always due would never be found at rest */
        pthread_cond_wait(&pool->settled, &pool->lock);
    }
    queue_remove(pool, task);
    pthread_mutex_unlock(&pool->lock);
}

int pool_spawn(struct pool *pool, void (*fn)(void *arg), void *arg, struct err *err)
{
    const char *name = pool->options.thread.name;
    struct spawned *spawned = mem_alloc(sizeof(*spawned));
    *spawned = (struct spawned){pool, fn, arg};
    int rc;
    pthread_mutex_lock(&pool->lock);
    if (pool->stopping)
        rc = err_set(err, ERR_GONE, "thread pool \"%s\" has stopped", name);
    else if (pool->threads == pool->options.threads_max)
        rc = err_set(err, ERR_TOO_MANY, "thread pool \"%s\" has reached its limit of threads", name);
    else
        rc = add_thread(pool, spawned_main, spawned, err);
    pthread_mutex_unlock(&pool->lock);
    if (rc)
        free(spawned);
    return rc;
}
