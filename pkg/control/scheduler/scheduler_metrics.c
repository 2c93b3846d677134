/* See scheduler_metrics.h. */
#include "scheduler/scheduler_metrics.h"

#include <stdio.h>

static const struct metric
    pending_pods = METRIC("scheduler_pending_pods", "gauge", "queue",
                          "Pods that wait for this node's scheduler: active, backoff or unschedulable."),
    attempts_total = METRIC("scheduler_schedule_attempts_total", "counter", "profile result",
                            "Attempts to schedule a pod: scheduled, unschedulable or error."),
    attempt_duration = METRIC("scheduler_scheduling_attempt_duration_seconds", "histogram", "profile result",
                              "Duration of an attempt, with the binding."),
    algorithm_duration = METRIC("scheduler_scheduling_algorithm_duration_seconds", "histogram", "",
                                "Time to filter and score the nodes for a pod."),
    pod_duration =
        METRIC("scheduler_pod_scheduling_sli_duration_seconds", "histogram", "attempts",
               "Time from a pod's first attempt until it is bound, without a wait for its volumes."),
    preemptions =
        METRIC("scheduler_preemption_attempts_total", "counter", "", "Attempts that chose pods to preempt.");

static const char *const results[SCHED_RESULTS] = {"scheduled", "unschedulable", "error"};

void sched_metrics_attempt(struct sched_metrics *metrics, const struct queue_tries *tries,
                           enum sched_result result, int64_t now_us)
{
    if (!tries->count) /* the pod was deleted meanwhile */
        return;
    metric_histogram_add(&metrics->attempts[result], now_us - tries->latest_us);
    int attempts = tries->count < SCHED_ATTEMPTS_MAX ? tries->count : SCHED_ATTEMPTS_MAX;
    if (result == SCHED_SCHEDULED)
        metric_histogram_add(&metrics->pods[attempts - 1], now_us - tries->first_us);
}

static void put_pods(struct buf *out, const struct sched_metrics *metrics)
{
    metric_put_header(out, &pod_duration);
    for (int i = 0; i < SCHED_ATTEMPTS_MAX; i++) {
        char attempts[16];
        snprintf(attempts, sizeof(attempts), "%d%s", i + 1, i + 1 == SCHED_ATTEMPTS_MAX ? "+" : "");
        if (!i || metric_histogram_count(&metrics->pods[i]))
            metric_put_histogram(out, &pod_duration, METRIC_LABELS(attempts), &metrics->pods[i]);
    }
}

void sched_metrics_put(struct buf *out, const struct sched_metrics *metrics,
                       const struct queue_counts *pending, const char *profile)
{
    metric_put_header(out, &pending_pods);
    metric_put(out, &pending_pods, METRIC_LABELS("active"), (double)pending->active);
    metric_put(out, &pending_pods, METRIC_LABELS("backoff"), (double)pending->backoff);
    metric_put(out, &pending_pods, METRIC_LABELS("unschedulable"), (double)pending->unschedulable);
    metric_put_header(out, &attempts_total);
    for (size_t i = 0; i < SCHED_RESULTS; i++)
        metric_put(out, &attempts_total, METRIC_LABELS(profile, results[i]),
                   (double)metric_histogram_count(&metrics->attempts[i]));
    metric_put_header(out, &attempt_duration);
    for (size_t i = 0; i < SCHED_RESULTS; i++)
        metric_put_histogram(out, &attempt_duration, METRIC_LABELS(profile, results[i]),
                             &metrics->attempts[i]);
    metric_put_header(out, &algorithm_duration);
    metric_put_histogram(out, &algorithm_duration, NULL, &metrics->algorithm);
    put_pods(out, metrics);
    metric_put_header(out, &preemptions);
    metric_put(out, &preemptions, NULL, (double)metrics->preemptions);
}
