/* The series workqueue_*, under client-go's names and labels. Pure. */
#ifndef KATENA_RECONCILE_WORKQUEUE_METRICS_H
#define KATENA_RECONCILE_WORKQUEUE_METRICS_H

#include "reconcile/workqueue.h"

struct workqueue_report {
    const char *name; /* of its controller */
    struct workqueue_stats stats;
};

void workqueue_metrics_put(struct buf *out, const struct workqueue_report *queues, size_t count);

#endif
