/*
 * Counts and durations of requests by verb and status class only. The rules and the dashboard of
 * deploy/monitoring select these labels, and so do users' copies of them from earlier releases. All of those
 * scrape `/metrics?troubles=true`, which thus has this form in place of Kubernetes'.
 *
 * Threads: any.
 */
#ifndef KATENA_HTTP_REQUEST_CLASSES_H
#define KATENA_HTTP_REQUEST_CLASSES_H

#include "base/metric.h"

#include <pthread.h>

#define REQUEST_CLASSES_OTHER 8 /* the verb, after those of enum api_verb, of all that is no resource */

struct request_classes {
    pthread_mutex_t lock; /* its owner initializes it */
    struct {
        uint64_t counts[6]; /* 1xx to 5xx by index */
        struct metric_histogram duration;
    } verbs[REQUEST_CLASSES_OTHER + 1];
};

/* duration_us negative: it has none. */
void request_classes_record(struct request_classes *classes, unsigned verb, int code, int64_t duration_us);
void request_classes_put(struct request_classes *classes, struct buf *out);

#endif
