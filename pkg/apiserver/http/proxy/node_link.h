/*
 * A TLS connection to the API of another node, for what only that node can serve: logs and streams of its
 * pods.
 *
 * The address is in the Node object (katena.io/api-endpoint, else InternalIP and the kubelet's port). The
 * other side must have a certificate of the cluster's CA for the node's name. This side authenticates as
 * system:node-proxy of system:masters and impersonates the requesting user, so that the other node authorizes
 * and records that user.
 *
 * Threads: one at a time. All calls may block.
 */
#ifndef KATENA_HTTP_NODE_LINK_H
#define KATENA_HTTP_NODE_LINK_H

#include "context/shared.h"
#include "http/proxy/link.h"

#define NODE_LINK_ADDRESS_MAX 320

/* The InternalIP of a Node, borrowed; "" when it has none. */
const char *node_link_ip(const json_t *node);

/* Where the API of a node answers: "HOST:PORT". ERR_NOT_FOUND: no such node; ERR_UNAVAILABLE: it does not
 * say. */
int node_link_address(char out[NODE_LINK_ADDRESS_MAX], struct api_server *server, const char *node,
                      struct err *err);

/* What this side shows, good for some minutes. The caller frees both PEM texts. */
int node_link_certificate(struct api_server *server, char **cert, char **key, struct err *err);

/* The fd of struct link_to: through the tunnel to a node that is no neighbour, else 0. Does not wait. */
int node_link_socket(struct api_server *server, const char *node);

/* As link_open. */
int node_link_open(struct link **out, struct api_server *server, const char *node, const char *address,
                   struct err *err);

#endif
