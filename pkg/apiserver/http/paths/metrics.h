/* The metrics that the HTTP layer records and serves, in Prometheus' text format. Any thread. */
#ifndef KATENA_HTTP_METRICS_H
#define KATENA_HTTP_METRICS_H

#include "base/buf.h"
#include "http/http.h"
#include "http/paths/request_classes.h"

#include <pthread.h>
#include <stdatomic.h>

#define METRICS_PROBES 3 /* /healthz, /livez, /readyz */
#define METRICS_CHECKS 4 /* see http_health.c */

struct http_request;

struct metrics {
    struct request_metrics *requests;
    struct request_classes classes;
    atomic_ullong checks[METRICS_PROBES][METRICS_CHECKS][2]; /* passed, failed */
    pthread_mutex_t components_lock;                         /* held while this is called: */
    api_metrics_fn components;                               /* NULL: none */
    void *components_arg;
};

void metrics_init(struct metrics *metrics);
void metrics_free(struct metrics *metrics);

/* Records a request that has ended. On its connection's thread. */
void metrics_count(struct http_request *request);

/* Appends the series of connections and the chain's head. */
void metrics_write(struct api_http *http, struct buf *out);
/* Appends what the node's components have for this endpoint, kubernetes_build_info and process_*. It may
 * block for a moment. */
void metrics_components(struct api_http *http, enum api_metrics_endpoint endpoint, struct buf *out);
/* Appends process_*: processor time, memory, open files, start. */
void metrics_process(struct buf *out);
/* The last of these alone. */
void metrics_process_start(struct buf *out);

#endif
