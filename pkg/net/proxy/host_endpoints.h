/*
 * Source IP preservation for an endpoint at a node's own address, such as a pod with hostNetwork, when the
 * client has connected to another node on the same subnet. It works as in ruleset_return.c, except that the
 * replies come from sockets of node B:
 *
 *     returns     sends packets for such an endpoint to hosts_in, which records A's number
 *     hosts_out   marks the replies, which makes the kernel reroute them to A
 *
 * A socket looks up a route before that, and would fail without one. So the endpoints' ports use A's routing
 * table as a last resort.
 *
 * Only for Services that opt in (docs/networking/services.md says why), and not through the tunnel, which
 * carries nothing for a node's own address. Pure; `ways` are the return paths of routes_ways_back.
 */
#ifndef KATENA_PROXY_HOST_ENDPOINTS_H
#define KATENA_PROXY_HOST_ENDPOINTS_H

#include "proxy/routes.h"

/* Brings m->host_endpoints up to date; when they are others, the nodes are stale. */
void host_endpoints_follow(struct proxy_model *m, const char *node_name);

void host_endpoints_add_routes(struct routes *routes, const struct proxy_model *m, const char *node_name,
                               const json_t *ways);
/* To the part of ruleset_return, with the same ways. */
void host_endpoints_add_rules(json_t *table, const struct ruleset_scope *scope, const struct proxy_model *m,
                              const json_t *ways);

#endif
