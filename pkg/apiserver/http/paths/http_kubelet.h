/*
 * The kubelet API: pods, metrics, and the host's logs. The kubelet's port serves nothing else. The API
 * server's port, which the Node names as its kubelet's port, serves the paths that are not its own. On a
 * connection's thread, unless stated otherwise.
 */
#ifndef KATENA_HTTP_HTTP_KUBELET_H
#define KATENA_HTTP_HTTP_KUBELET_H

#include "client/kubelet_ops.h"
#include "http/http_internal.h"

#define HTTP_METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"
#define HTTP_KUBELET_PATHS                                                                             \
    "the kubelet serves GET for /healthz, /logs/, /metrics, /metrics/cadvisor, /metrics/dns, "         \
    "/metrics/probes, "                                                                                \
    "/metrics/resource, /metrics/scheduler, /metrics/slis, /metrics/volumes, /pods, /runningpods and " \
    "/stats/summary"

/* Whether both ports serve this path alike. */
bool http_kubelet_shares(const char *path);

/* The subresource of this node that the request needs the right to; NULL: it is not for the kubelet. */
const char *http_kubelet_subresource(const struct http_request *request);
/* Whether the right to nodes/proxy is enough, too. */
bool http_kubelet_proxy_suffices(const struct http_request *request);
enum MHD_Result http_kubelet_run(struct http_request *request);

/* Appends the kubelet's /metrics, if one runs. On a thread that may block for a moment. */
void http_kubelet_put_metrics(struct api_server *server, struct buf *out);

/* For an agent: appends what its kubelet serves at a path. May block. */
int http_kubelet_report(struct buf *out, const char *path, const struct api_kubelet_ops *ops, void *kubelet,
                        struct err *err);

/* Sets to_kubelet and agent of a new request. */
void http_kubelet_address(struct http_request *request, const char *path);

#endif
