/*
 * A worker thread that reconciles something in passes: one at its start, then one whenever it is woken, its
 * timer expires, or a descriptor is readable. A wake-up during a pass causes another pass.
 */
#ifndef KATENA_BASE_WORKER_H
#define KATENA_BASE_WORKER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define WORKER_NEVER INT64_MAX

struct worker {
    int64_t (*pass)(void *arg); /* returns in how many microseconds the next one is due */
    void *arg;
    int fd;               /* the pass's to set: what else it waits for; -1: nothing */
    atomic_bool stopping; /* for a pass that takes long, … */
    int stop_fd;          /* … and the same for one that polls */
    int wake_fd;
    pthread_t thread;
};

/* It can be woken from worker_init to worker_free, by any thread. */
void worker_init(struct worker *w, int64_t (*pass)(void *arg), void *arg);
void worker_start(struct worker *w, const char *name);
void worker_wake(struct worker *w);
void worker_stop(struct worker *w); /* waits for the end of a pass */
void worker_free(struct worker *w);

/* How long to wait after one more failure: twice as long as after the one before (0: none), within bounds. */
int64_t worker_backoff(int64_t before_us, int64_t min_us, int64_t max_us);

#endif
