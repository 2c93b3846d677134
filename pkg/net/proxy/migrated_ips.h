/*
 * Migrated pod IPs: routing for pods (`guests`) that have kept their address in a live migration to another
 * node (docs/workloads/live-migration.md). IPv4 only. Pure.
 *
 * An address is routed to a pod's node only while the node whose pod CIDR contains it grants it to exactly
 * that pod, so a pod's status alone attracts no traffic.
 *
 * A migrated pod's replies always use the return path (ruleset_return.c), because it may have brought
 * connections that preserve the client's source IP. New ones preserve it only if their Service asks for that.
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
