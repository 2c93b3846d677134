/* How much of an object an agent is sent. Pure; results are the caller's, and share parts with the object. */
#ifndef KATENA_AGENTS_FEED_PLAN_H
#define KATENA_AGENTS_FEED_PLAN_H

#include "helpers/agent_protocol.h"

/* Whether a feed is of all pods or all Nodes. Those have only what DNS, routes and NetworkPolicies need, so
 * every agent gets them, and most changes send nothing. */
bool feed_is_reduced(const struct agent_feed *feed);

json_t *feed_content(const struct agent_feed *feed, const json_t *object);

#endif
