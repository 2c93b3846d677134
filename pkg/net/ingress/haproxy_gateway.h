/* Renders the part of a plan that comes from Gateways (gateway/plan.h). Pure. Without one, nothing is added.
 */
#ifndef KATENA_INGRESS_HAPROXY_GATEWAY_H
#define KATENA_INGRESS_HAPROXY_GATEWAY_H

#include "base/buf.h"
#include "ingress/haproxy_config.h"

/* Behind the routes of Ingresses that have no host, and of none: any condition comes first. */
#define HAPROXY_LAST_RANK ":2147483647"

/* Sets txn.group1 and so on for txn.host and txn.socket, and txn.table to the scheme at a socket that serves
 * Ingresses. */
void haproxy_put_groups(struct buf *out, const struct ingress_plan *plan);

/* Changes txn.to by the conditions and the splits. Reads txn.route, and the path in normal form in txn.path.
 */
void haproxy_put_choices(struct buf *out, const struct ingress_plan *plan);

/* Refuses a request that has missed a condition only by the spelling of its path, which is in txn.path in
 * folded form if the ACL `when` holds. As for routes, case matters except for a guarded one. */
void haproxy_put_folded_conditions(struct buf *out, const struct ingress_plan *plan, const char *when);

/* The frontends for sockets with passthrough, and the backends of targets that the plan does not have. */
void haproxy_put_gateway_sections(struct buf *out, const struct haproxy_setup *setup);

/* Adds the texts of the maps that these read, by their file names. */
void haproxy_add_gateway_maps(json_t *files, const struct ingress_plan *plan);

#endif
