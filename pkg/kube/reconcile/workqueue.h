/*
 * The work queue of a reconciler: keys to reconcile, now or later. Pure: time is an argument, and the
 * caller does the locking.
 *
 *   - A key is queued once, however often it is added; the earliest requested time applies.
 *   - A key in progress is given to no other worker; if it is added meanwhile, it is requeued afterwards.
 *   - A key that failed is retried after a delay that doubles each time it has passed. Attempts that
 *     changes cause in between do not lengthen it.
 *   - A key that is not pending takes no memory.
 */
#ifndef KATENA_RECONCILE_WORKQUEUE_H
#define KATENA_RECONCILE_WORKQUEUE_H

#include "base/metric.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORKQUEUE_BACKOFF_MIN_US 5000LL
#define WORKQUEUE_BACKOFF_MAX_US 120000000LL

struct workqueue;

struct work_item {
    unsigned failures; /* in a row, at most one for each delay */
    char key[];        /* NUL-terminated */
};

struct workqueue *workqueue_new(int64_t backoff_min_us, int64_t backoff_max_us);
void workqueue_free(struct workqueue *q);

/* Asks for a key at due_us, a monotonic time; the past means now. */
void workqueue_add(struct workqueue *q, const char *key, int64_t due_us);

/* The earliest key that is due, marked as being worked on until workqueue_done; the queue owns it. NULL:
 * none; then *next_due_us is when one will be (INT64_MAX: never). Equal times come in the order of adding. */
struct work_item *workqueue_take(struct workqueue *q, int64_t now_us, int64_t *next_due_us);

/* When the earliest key is due; INT64_MAX: there is none. */
int64_t workqueue_due(const struct workqueue *q);

/* The work is done; item is no longer the caller's. failed: again after the back-off; else again at
 * again_us if that is not 0, and, either way, as soon as it was asked for meanwhile. */
void workqueue_done(struct workqueue *q, struct work_item *item, bool failed, int64_t again_us,
                    int64_t now_us);

/* Nothing is being worked on, and nothing is due at now_us. */
bool workqueue_idle(const struct workqueue *q, int64_t now_us);
size_t workqueue_count(const struct workqueue *q);

struct workqueue_stats {
    size_t depth; /* keys that are due and not taken */
    uint64_t retries;
    struct metric_histogram waiting, working; /* from due until taken, and from then until done */
};
struct workqueue_stats workqueue_stats(const struct workqueue *q, int64_t now_us);

#endif
