/* Agents in the HTTP layer: their connections, and requests to them through the server that has those. */
#ifndef KATENA_HTTP_HTTP_AGENT_H
#define KATENA_HTTP_HTTP_AGENT_H

#include "http/http_internal.h"

/* The name under /katena/v1/neighbours at which a server relays {"node", "request"} to its agent. */
#define HTTP_AGENT_RELAY "agent"

/* /katena/v1/agent/connect */
enum MHD_Result http_agent_connect(struct http_request *request);

/* Sends a request to an agent, and waits for its reply. *result is the caller's, and so is *fd, from which
 * the rest of the stream can be read; both may be NULL. duplex needs the agent to be connected to this
 * server. */
int http_agent_call(struct api_server *server, const char *node, const json_t *request, bool duplex,
                    json_t **result, int *fd, struct err *err);

/* As the kubelet's usage, without what the agent says about other nodes and their pods. Blocks. */
int http_agent_usage(struct api_server *server, const char *node, json_t **out, struct err *err);

/* Responds to a GET of nodes/NAME/proxy for an agent's kubelet. */
enum MHD_Result http_agent_proxy(struct http_request *request);

/* The same for a request to the kubelet API that names an agent. */
enum MHD_Result http_agent_kubelet(struct http_request *request);

#endif
