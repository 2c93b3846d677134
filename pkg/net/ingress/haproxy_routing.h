/* The rules and maps by which haproxy finds the backend of a request. Pure. */
#ifndef KATENA_INGRESS_HAPROXY_ROUTING_H
#define KATENA_INGRESS_HAPROXY_ROUTING_H

#include "base/buf.h"
#include "ingress/plan.h"

#define HAPROXY_ROUTES "routes.map"

/* Behind the name of a backend: its servers by HTTP/2 in place of HTTP/1.1, and the other way round. */
#define HAPROXY_FOR_GRPC ".grpc"
#define HAPROXY_FOR_UPGRADES ".upgrade"

/* Append rules to a frontend. The checks come first; the routing reads txn.scheme, and finds the backend that
 * the dispatch uses. */
void haproxy_put_checks(struct buf *out);
void haproxy_put_routing(struct buf *out, const struct ingress_plan *plan);
void haproxy_put_dispatch(struct buf *out);

/* Adds the texts of the maps that the routing reads, by their file names. */
void haproxy_add_maps(json_t *files, const struct ingress_plan *plan);

#endif
