/* /healthz, /livez and /readyz with their named checks, and /metrics/slis. On a connection's thread. */
#ifndef KATENA_HTTP_HTTP_HEALTH_H
#define KATENA_HTTP_HTTP_HEALTH_H

#include "http/http_internal.h"

/* For ROUTE_HEALTH. */
enum MHD_Result http_health_run(struct http_request *request);
/* Appends how each check stands now, and how it has come out so far, in Prometheus' text format. */
void http_health_metrics(struct api_http *http, struct buf *out);

#endif
