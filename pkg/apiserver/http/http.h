/* The HTTP layer of the API server: connections, authentication, routing, representations, streams. */
#ifndef KATENA_HTTP_H
#define KATENA_HTTP_H

#include "context/shared.h"

struct api_http;

/* start listens before it returns. stop ends every connection. */
int api_http_start(struct api_server *server, struct err *err);
void api_http_stop(struct api_server *server);
void api_http_drain(struct api_http *http);    /* see api_server_drain */
int api_http_hand_over(struct api_http *http); /* see api_server_hand_over */

/* See api_server_open_kubelet_port and api_server_take_kubelet_port. */
int api_http_open_kubelet_port(struct api_http *http, int port, int inherited_fd, struct err *err);
int api_http_take_kubelet_port(struct api_http *http);
/* An agents_kubelet_fn (agents/agents.h). */
int api_http_serve_agent_kubelet(struct api_server *server, const char *agent, const char *address, int *fd,
                                 struct err *err);

/* The endpoints that have series of the node's other components. */
enum api_metrics_endpoint {
    API_METRICS_ALL,       /* /metrics at the API's port */
    API_METRICS_KUBELET,   /* /metrics at the kubelet's port */
    API_METRICS_SCHEDULER, /* /metrics/scheduler */
    API_METRICS_DNS,       /* /metrics/dns */
};
/* Appends these series. It is called for one scrape at a time, on a thread that may block for a moment. */
typedef void (*api_metrics_fn)(void *arg, enum api_metrics_endpoint endpoint, struct buf *out);
void api_http_on_metrics(struct api_http *http, api_metrics_fn fn, void *arg); /* see api_server_on_metrics */

/* What a GET of a path of the metrics APIs answers, for autoscalers; *out is the caller's. Takes a second or
 * more. */
int api_http_metrics(struct api_server *server, const char *path, json_t **out, struct err *err);

/* Of extension.h: before api_http_start, and after api_http_stop. */
void api_extensions_start(struct api_server *server);
void api_extensions_stop(struct api_server *server);

#endif
