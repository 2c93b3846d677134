/*
 * Metrics in Prometheus' text format. A metric is a static variable. Either it records events, for the whole
 * process, or its samples are read when it is scraped. Nothing runs between events and scrapes.
 *
 * Threads: any.
 */
#ifndef KATENA_BASE_METRIC_H
#define KATENA_BASE_METRIC_H

#include "base/buf.h"

struct metric {
    const char *name, *type;
    const char *labels; /* their names, separated by spaces */
    const char *help;
    struct metric_series *series; /* what was recorded */
};

/* hack/gen-reference finds the metrics by this macro. type: "counter", "gauge" or "histogram". */
#define METRIC(name, type, labels, help) \
    {                                    \
        name, type, labels, help, NULL   \
    }

/* The values of a metric's labels, in their order. A metric without labels takes NULL. */
#define METRIC_LABELS(...) ((const char *const[]){__VA_ARGS__})

/* Of durations, with bounds from 0.5 ms to 10 minutes. Its owner guards it. */
#define METRIC_BOUNDS 19
struct metric_histogram {
    uint64_t counts[METRIC_BOUNDS + 1]; /* not cumulative; the last is above all bounds */
    int64_t sum_us;
};
void metric_histogram_add(struct metric_histogram *histogram, int64_t duration_us);
uint64_t metric_histogram_count(const struct metric_histogram *histogram);

/* ---- recorded: each set of label values stays until the process ends, so there must be few ---- */

void metric_count(struct metric *counter, const char *const *values);
void metric_observe(struct metric *histogram, const char *const *values, int64_t duration_us);
/* Appends the header and all series. */
void metric_put_recorded(struct buf *out, const struct metric *metric);

/* ---- read at a scrape: the header, and then all samples ---- */

void metric_put_header(struct buf *out, const struct metric *metric);
void metric_put(struct buf *out, const struct metric *metric, const char *const *values, double value);
void metric_put_histogram(struct buf *out, const struct metric *metric, const char *const *values,
                          const struct metric_histogram *histogram);

#endif
