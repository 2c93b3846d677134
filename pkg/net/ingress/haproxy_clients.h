/* The frontend at which haproxy takes the requests of clients, and finds out who they are. Pure. */
#ifndef KATENA_INGRESS_HAPROXY_CLIENTS_H
#define KATENA_INGRESS_HAPROXY_CLIENTS_H

#include "base/buf.h"
#include "ingress/haproxy_config.h"

/* Its beginning, up to the routing. It sets txn.scheme to that of the port, txn.socket if there are Gateways,
 * X-Real-Ip and X-Forwarded-*. */
void haproxy_put_clients(struct buf *out, const struct haproxy_setup *setup);

/* Appends the lines by which a frontend listens on a port. Their names are SOCKET_PORT_FAMILY, where PORT is
 * the one that clients connect to. */
void haproxy_put_bind(struct buf *out, const struct haproxy_setup *setup, int socket, const char *options);

/* Defines the ACL "trusted" if there are trusted proxies, and expects the PROXY protocol if they send it. */
void haproxy_put_trusted(struct buf *out, const struct ingress_plan *plan);

/* Adds the texts of the files that it reads, by their names. */
void haproxy_add_client_files(json_t *files, const struct ingress_plan *plan);

#endif
