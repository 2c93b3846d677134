/*
 * The kubelet's own port. The poller accepts its connections and passes them to the API server's daemon, so
 * the port needs no thread, and shares the daemon's certificate, authentication and limits. Its requests
 * reach only paths/http_kubelet.h.
 */
#ifndef KATENA_HTTP_HTTP_KUBELET_PORT_H
#define KATENA_HTTP_HTTP_KUBELET_PORT_H

#include "http/http_internal.h"

/* Whether a connection was made to that port. Any thread. */
bool http_kubelet_port_has(struct api_http *http, int fd);
/* The agent that relays a new connection, the caller's; NULL: none does. */
char *http_kubelet_port_agent(struct api_http *http, int fd);
/* Accepts the connections that wait. http->lock is not held. */
void http_kubelet_port_accept(struct api_http *http);
/* From here on, only explicit calls of http_kubelet_port_accept accept any. */
void http_kubelet_port_pause(struct api_http *http);

#endif
