/* Renders the conditions, overrides and splits of a plan (routing.h). Pure. Without any, nothing is added. */
#ifndef KATENA_INGRESS_HAPROXY_CONDITIONS_H
#define KATENA_INGRESS_HAPROXY_CONDITIONS_H

#include "base/buf.h"
#include "ingress/plan.h"

#define HAPROXY_LAST_RANK ":2147483647" /* of a request without a route */

/* A new string, BACKEND:NUMBER[:RANK[:ORDER:NAMESPACE]], for a route or a condition in a map. */
json_t *haproxy_choice(const struct ingress_plan *plan, const json_t *item, size_t number);

/* Changes txn.to. Reads such a choice in txn.route, and the path in normal form in txn.path. */
void haproxy_put_conditions(struct buf *out, const struct ingress_plan *plan);

/* Refuses a request that has missed a condition only by the spelling of its path. If the ACL `when` holds,
 * txn.folded has the folded path, and txn.path the same without a final slash. As for routes, case matters
 * except for a guarded one. */
void haproxy_put_folded_conditions(struct buf *out, const struct ingress_plan *plan, const char *when);

/* Replaces a split in txn.to by a backend. rule: how such a line begins. used: the splits that matter; NULL:
 * all. */
void haproxy_put_splits(struct buf *out, const char *rule, const struct ingress_plan *plan,
                        const json_t *used);

/* Adds the texts of the maps that these read, by their file names. */
void haproxy_add_condition_maps(json_t *files, const struct ingress_plan *plan);

#endif
