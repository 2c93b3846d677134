/*
 * How an endpoint at a node's own address, as that of a pod with hostNetwork, sees the address of a client
 * who has asked a neighbour. It is as in ruleset_return.c, but that the answers come from sockets of node B:
 *
 *     returns     leads what comes for such an endpoint to hosts_in, which notes A's number
 *     hosts_out   marks the answers, which has the kernel route them anew: to A
 *
 * A socket has looked for a route before that, and would give up without one. So the endpoints' ports have
 * A's table as a last resort.
 *
 * Only for Services that ask (docs/networking/services.md says why), and not through the tunnel, which
 * carries nothing for a node's own address. Pure; ways are those of routes_ways_back.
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
