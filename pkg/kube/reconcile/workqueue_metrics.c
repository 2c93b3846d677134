/* See workqueue_metrics.h. */
#include "reconcile/workqueue_metrics.h"

static const struct metric adds = METRIC("workqueue_adds_total", "counter", "name",
                                         "Keys that have become due for a controller."),
                           depth = METRIC("workqueue_depth", "gauge", "name",
                                          "Keys that are due and wait for a worker."),
                           retries = METRIC("workqueue_retries_total", "counter", "name",
                                            "Keys that were queued again after a failure."),
                           waiting = METRIC("workqueue_queue_duration_seconds", "histogram", "name",
                                            "Time from when a key is due until a worker takes it."),
                           working = METRIC("workqueue_work_duration_seconds", "histogram", "name",
                                            "Time to process a key.");

void workqueue_metrics_put(struct buf *out, const struct workqueue_report *queues, size_t count)
{
    const struct workqueue_report *end = queues + count;
    metric_put_header(out, &adds);
    for (const struct workqueue_report *q = queues; q < end; q++)
        metric_put(out, &adds, &q->name,
                   (double)(metric_histogram_count(&q->stats.waiting) + q->stats.depth));
    metric_put_header(out, &depth);
    for (const struct workqueue_report *q = queues; q < end; q++)
        metric_put(out, &depth, &q->name, (double)q->stats.depth);
    metric_put_header(out, &retries);
    for (const struct workqueue_report *q = queues; q < end; q++)
        metric_put(out, &retries, &q->name, (double)q->stats.retries);
    metric_put_header(out, &waiting);
    for (const struct workqueue_report *q = queues; q < end; q++)
        metric_put_histogram(out, &waiting, &q->name, &q->stats.waiting);
    metric_put_header(out, &working);
    for (const struct workqueue_report *q = queues; q < end; q++)
        metric_put_histogram(out, &working, &q->name, &q->stats.working);
}
