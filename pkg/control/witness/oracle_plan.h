/* The decisions about an Oracle. Pure; arguments are borrowed, and results are the caller's. */
#ifndef KATENA_WITNESS_ORACLE_PLAN_H
#define KATENA_WITNESS_ORACLE_PLAN_H

#include "validator/observation.h"

#define ORACLE_LABEL "katena.io/oracle" /* of its pods: its name */

/* The names of the nodes that should run its pod, given the Nodes and its current pods. */
json_t *oracle_nodes(const struct observation_subject *subject, const json_t *nodes, const json_t *pods);
/* The names of the agents that its template selects, but that may not be witnesses. */
json_t *oracle_unlisted_agents(const struct observation_subject *subject, const json_t *nodes);
/* Its pod for a node. The name changes with the template and the author. */
json_t *oracle_pod(const json_t *oracle, const char *node);

/* The last complete line of a container's output that is a number, in millionths. False: there is none. */
bool oracle_reading(int64_t *out, const char *output, size_t len);
json_t *oracle_tolerances(const json_t *oracle); /* NULL: the default */

/* See struct witness_kind. */
bool oracle_is_change(const struct observation_subject *subject, const json_t *observation);
void oracle_summarize(json_t *oracle);

#endif
