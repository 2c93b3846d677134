/*
 * The series apiserver_request_*: counts and durations of HTTP requests, under kube-apiserver's labels.
 *
 * Threads: any.
 */
#ifndef KATENA_HTTP_REQUEST_METRICS_H
#define KATENA_HTTP_REQUEST_METRICS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

/* Label sets, not counting the code. Further ones keep only their verb and scope. */
#define REQUEST_METRICS_MAX 2048

enum request_label {
    REQUEST_VERB,
    REQUEST_SCOPE,
    REQUEST_GROUP,
    REQUEST_VERSION,
    REQUEST_RESOURCE,
    REQUEST_SUBRESOURCE,
    REQUEST_DRY_RUN,
    REQUEST_LABELS
};

struct request_sample {
    const char *labels[REQUEST_LABELS]; /* borrowed; NULL is empty. Verb and scope have few values */
    int code;
    int64_t duration_us; /* negative: it has none, as a watch */
    bool in_sli;         /* its duration counts for the latency objectives */
    bool terminated;     /* it was refused to protect the server */
};

struct request_metrics;
struct request_metrics *request_metrics_new(void);
void request_metrics_free(struct request_metrics *metrics);

void request_metrics_record(struct request_metrics *metrics, const struct request_sample *sample);
void request_metrics_put(struct request_metrics *metrics, struct buf *out);

#endif
