/* The frontend at which haproxy takes the requests of clients, and finds out who they are. Pure. */
#ifndef KATENA_INGRESS_HAPROXY_CLIENTS_H
#define KATENA_INGRESS_HAPROXY_CLIENTS_H

#include "base/buf.h"
#include "ingress/haproxy_config.h"

/* Its beginning, up to the routing. It sets txn.scheme to that of the port, X-Real-Ip and X-Forwarded-*. */
void haproxy_put_clients(struct buf *out, const struct haproxy_setup *setup);

/* Adds the texts of the files that it reads, by their names. */
void haproxy_add_client_files(json_t *files, const struct ingress_plan *plan);

#endif
