/*
 * Keeps the node's nftables tables in the kernel up to date. Caches the part of each Service (ruleset.h),
 * rebuilds only those whose objects have changed, and sends the kernel only the differences (table.h). One
 * thread.
 */
#ifndef KATENA_PROXY_RULES_H
#define KATENA_PROXY_RULES_H

#include "base/err.h"
#include "proxy/ruleset.h"

struct rules;

struct rules *rules_new(const struct ruleset_options *options); /* options outlives it */
void rules_free(struct rules *rules);                           /* the kernel keeps what it has */

/* Follows a model, of which nothing is stale then. ways: of routes_ways_back, or NULL. Pure. */
void rules_plan(struct rules *rules, struct proxy_model *model, const json_t *ways);

/* The NetworkPolicies for which the plan has no room, as members; borrowed. */
json_t *rules_too_large(const struct rules *rules);

/* Appends the commands that are still to be sent. Pure. */
void rules_changes(struct buf *out, const struct rules *rules);

/* Puts the plan in force, each family in one transaction, and has flows forgotten that lead to no endpoint
 * any more (flows.h). Needs CAP_NET_ADMIN. */
int rules_apply(struct rules *rules, struct err *err);

/* After rules_apply: a new result for proxy_on_demand. */
json_t *rules_on_demand(const struct rules *rules);

/* Whether somebody has removed or replaced a table, or changed the number of rules in one of its chains. Then
 * it is to be applied again. */
bool rules_lost(struct rules *rules);

/* Of several nodes' tables on one host the first one decides, and that of a node which has ended is not kept
 * up. Puts this node's before the others, if there are any. */
int rules_come_first(struct rules *rules, struct err *err);

/* Removes the tables with this name; none is no error. */
int rules_remove(const char *table, struct err *err);

#endif
