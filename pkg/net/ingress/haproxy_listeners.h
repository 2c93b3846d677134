/* Renders what depends on the socket: the listeners of Gateways, and routing by TLS server name. Pure. */
#ifndef KATENA_INGRESS_HAPROXY_LISTENERS_H
#define KATENA_INGRESS_HAPROXY_LISTENERS_H

#include "base/buf.h"
#include "ingress/haproxy_config.h"

/* Sets txn.group1 and so on for txn.host and txn.socket, and txn.table to the scheme at a socket that serves
 * Ingresses. */
void haproxy_put_groups(struct buf *out, const struct ingress_plan *plan);

/* Refuses what the listeners of Gateways do not serve. Reads txn.rank. */
void haproxy_put_listener_checks(struct buf *out, const struct ingress_plan *plan);

/* The frontends for sockets with passthrough, and the backends of targets that the plan does not have. */
void haproxy_put_listener_sections(struct buf *out, const struct haproxy_setup *setup);

/* Adds the texts of the maps that these read, by their file names. */
void haproxy_add_listener_maps(json_t *files, const struct ingress_plan *plan);

#endif
