/* See thread.h. */
#include "base/thread.h"

#include "base/log.h"
#include "base/mem.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* ---- starting ---- */

struct launch {
    void *(*fn)(void *);
    void *arg;
    int nice;
    char name[16];
};

/* The launch is freed last: a thread's first call of the allocator gives it an arena, and some need none. */
static void *launch_main(void *arg)
{
    mem_auto struct launch *launch = arg;
    pthread_setname_np(pthread_self(), launch->name);
    if (launch->nice)
        setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, (id_t)getpid()) + launch->nice);
    return launch->fn(launch->arg);
}

/* A thread inherits the signal mask of its creator. Returns an errno value. */
static int create_masked(pthread_t *thread, const pthread_attr_t *attributes, enum thread_signals signals,
                         struct launch *launch)
{
    if (signals == THREAD_BLOCK_NONE)
        return pthread_create(thread, attributes, launch_main, launch);
    sigset_t blocked, before;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGPIPE);
    if (signals == THREAD_BLOCK_ALL)
        sigfillset(&blocked);
    pthread_sigmask(SIG_BLOCK, &blocked, &before);
    int error = pthread_create(thread, attributes, launch_main, launch);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error;
}

int thread_start(pthread_t *thread, const struct thread_options *options, void *(*fn)(void *), void *arg,
                 struct err *err)
{
    struct launch *launch = mem_alloc(sizeof(*launch));
    *launch = (struct launch){.fn = fn, .arg = arg, .nice = options->nice};
    snprintf(launch->name, sizeof(launch->name), "%s", options->name);
    pthread_t detached;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, thread ? PTHREAD_CREATE_JOINABLE : PTHREAD_CREATE_DETACHED);
    if (options->stack_size)
        pthread_attr_setstacksize(&attributes, options->stack_size);
    int error = create_masked(thread ?: &detached, &attributes, options->signals, launch);
    pthread_attr_destroy(&attributes);
    if (!error)
        return 0;
    free(launch);
    return err_set(err, ERR_UNAVAILABLE, "cannot start thread \"%s\": %s", options->name, strerror(error));
}

void thread_start_or_abort(pthread_t *thread, const struct thread_options *options, void *(*fn)(void *),
                           void *arg)
{
    struct err err;
    if (thread_start(thread, options, fn, arg, &err)) {
        log_error("thread", "%s", err.message);
        abort();
    }
}

/* ---- parallel-for ---- */

struct range {
    void (*fn)(void *arg, size_t i);
    void *arg;
    size_t count;
    atomic_size_t next;
};

static void *range_main(void *arg)
{
    struct range *range = arg;
    for (size_t i = range->next++; i < range->count; i = range->next++)
        range->fn(range->arg, i);
    return NULL;
}

void thread_parallel_for(const struct thread_options *options, size_t count, size_t width,
                         void (*fn)(void *arg, size_t i), void *arg)
{
    struct range range = {.fn = fn, .arg = arg, .count = count};
    size_t wanted = count < width ? count : width, started = 0;
    mem_auto pthread_t *threads = mem_calloc(wanted + 1, sizeof(*threads));
    while (started + 1 < wanted && !thread_start(&threads[started], options, range_main, &range, NULL))
        started++;
    range_main(&range);
    while (started > 0)
        pthread_join(threads[--started], NULL);
}

/* ---- the owning thread ---- */

bool thread_owner_claim(struct thread_owner *owner)
{
    pthread_t self = pthread_self(), found = atomic_load_explicit(&owner->thread, memory_order_relaxed);
    return found ? pthread_equal(found, self) : atomic_compare_exchange_strong(&owner->thread, &found, self);
}

void thread_owner_release(struct thread_owner *owner)
{
    atomic_store(&owner->thread, 0);
}
