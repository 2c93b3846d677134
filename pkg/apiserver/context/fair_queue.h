/*
 * A fair queue in front of a thread pool, for work that costs much processor time. The threads that serve
 * connections stay free for other requests.
 *
 * Jobs belong to users. The user with the fewest running jobs gets the next thread, and among equals the one
 * who has waited longest. No user has more than FAIR_QUEUE_THREADS_PER_USER threads, so the jobs of one user
 * do not delay those of another. The service accounts of a namespace count as one user (tenant.h).
 *
 * An idle queue has no thread. Threads: any.
 */
#ifndef KATENA_CONTEXT_FAIR_QUEUE_H
#define KATENA_CONTEXT_FAIR_QUEUE_H

#include <stdbool.h>

#define FAIR_QUEUE_THREADS_MAX 8
#define FAIR_QUEUE_THREADS_PER_USER 2
#define FAIR_QUEUE_WAITING_MAX 1024 /* jobs of all users */
#define FAIR_QUEUE_WAITING_PER_USER 256

/* Embedded by its owner. It is not touched once fn has been called, so fn may free it or put it in again. */
struct fair_job {
    struct fair_job *next;
    void (*fn)(struct fair_job *job);
};

struct fair_queue;

struct fair_queue *fair_queue_new(void);
/* Waits for all jobs; only these may still put further ones in. */
void fair_queue_free(struct fair_queue *queue);

/* Has job->fn called on a thread of the pool, or at once on the caller's if none can be started. False: too
 * many jobs are waiting. The rest of work that has already begun (is_rest) is always accepted. */
bool fair_queue_put(struct fair_queue *queue, struct fair_job *job, const char *user, bool is_rest);

#endif
