/*
 * Guests: pods that have taken their address along to another node (docs/workloads/live-migration.md). IPv4.
 * Pure.
 *
 * An address is routed to a pod's node only while the node of whose network it is lends it to that very pod,
 * so a pod's status alone draws no traffic.
 *
 * A guest's answers always find their way back (ruleset_return.c), for it may have come with connections that
 * have their client's address. New ones keep that only where their Service asks.
 */
#ifndef KATENA_PROXY_MIGRATED_IPS_H
#define KATENA_PROXY_MIGRATED_IPS_H

#include "proxy/routes.h"

/* Brings m->guests up to date; when they are others, the nodes are stale. */
void migrated_ips_follow(struct proxy_model *m);

/* Add what guests need: routes of their own; their places at the beginning of far; rules, in the part of
 * ruleset_return. ways: those of IPv4 (routes_ways_back). */
void migrated_ips_add_routes(struct routes *routes, const struct proxy_model *m,
                             const struct ruleset_options *options, const json_t *ways);
void migrated_ips_add_far(struct far_networks *far, const struct proxy_model *m, const char *node_name);
void migrated_ips_add_rules(json_t *table, const struct ruleset_scope *scope, const struct proxy_model *m,
                            const json_t *ways);

#endif
