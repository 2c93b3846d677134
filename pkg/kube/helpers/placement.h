/*
 * Matches a pod's own placement constraints against a node: node selector, required node affinity,
 * tolerations. `labels` and `taints` are the node's, and may be NULL. Pure.
 */
#ifndef KATENA_HELPERS_PLACEMENT_H
#define KATENA_HELPERS_PLACEMENT_H

#include <jansson.h>
#include <stdbool.h>

/* One term of a node selector. */
bool placement_term_matches(const json_t *term, const char *node, const json_t *labels);
/* Whether spec.nodeSelector and the required node affinity select the node. */
bool placement_selects(const json_t *pod, const char *node, const json_t *labels);
/* Whether every term of the required node affinity names its nodes, and none names this one. */
bool placement_names_others(const json_t *pod, const char *node);
/* The node that a pod is on, or that its affinity names, as a DaemonSet's does; "" when it does not say. */
const char *placement_node_of(const json_t *pod);
/* Whether the pod tolerates every taint that would keep it away, or, when it is running there, end it. That
 * its node is unreachable or out of service ends no pod (helpers/partition/eviction.h). */
bool placement_tolerates(const json_t *pod, const json_t *taints, bool running);

#endif
