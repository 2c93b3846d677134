/* The series scheduler_*, under kube-scheduler's names and labels. Pure; the owner does the locking. */
#ifndef KATENA_SCHEDULER_SCHEDULER_METRICS_H
#define KATENA_SCHEDULER_SCHEDULER_METRICS_H

#include "base/metric.h"
#include "scheduler/queue.h"

#define SCHED_ATTEMPTS_MAX 15 /* the label of this one is "15+" */

enum sched_result { SCHED_SCHEDULED, SCHED_UNSCHEDULABLE, SCHED_ERROR, SCHED_RESULTS };

/* Begins as {0}. */
struct sched_metrics {
    struct metric_histogram attempts[SCHED_RESULTS], algorithm, pods[SCHED_ATTEMPTS_MAX];
    uint64_t preemptions;
};

/* Records the end of a pod's latest attempt. */
void sched_metrics_attempt(struct sched_metrics *metrics, const struct queue_tries *tries,
                           enum sched_result result, int64_t now_us);
void sched_metrics_put(struct buf *out, const struct sched_metrics *metrics,
                       const struct queue_counts *pending, const char *profile);

#endif
