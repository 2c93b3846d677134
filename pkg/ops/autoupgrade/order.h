/*
 * The request for an automatic upgrade (the "order"), as the data of the ConfigMap kube-system/katena-update.
 * Pure.
 *
 *   release, signature       release.h
 *   source                   the node that has the binaries first
 *   window, trial, timeout   as `katena upgrade start` takes them
 *   node.NAME                that server's progress; each writes its own, so that partitions merge
 *   failed                   why a server rolled back; no other node begins then
 *   agent.NAME, agentFailed  the same for agents. Servers ignore both, so no agent can hold them up
 *
 * A user who may write it chooses only the time, and one of the signed releases.
 */
#ifndef KATENA_AUTOUPGRADE_ORDER_H
#define KATENA_AUTOUPGRADE_ORDER_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define ORDER_NAMESPACE "kube-system"
#define ORDER_NAME "katena-update"
#define ORDER_SHELF "update"
#define ORDER_NODE "node."
#define ORDER_AGENT "agent."
#define ORDER_AGENT_FAILED "agentFailed"

#define ORDER_READY "ready"
#define ORDER_TRYING "trying"
#define ORDER_DONE "done"
#define ORDER_REFUSES "refuses" /* followed by the reason */

struct order_times {
    int opens_s, closes_s; /* since midnight; the same: always */
    int64_t trial_us, timeout_us;
};
int order_read_times(struct order_times *out, const json_t *data, struct err *err);

/* How long it is from a time of day until the window is open; 0: it is. */
int order_wait_s(const struct order_times *times, int now_s);

/* {NAME: how far} of all servers but one; the source is among them in any case. The caller's. */
json_t *order_others(const json_t *data, const char *node);
/* Likewise of the agents. */
json_t *order_other_agents(const json_t *data, const char *node);

/* Whether a rollback keeps a server, or an agent, from beginning. */
bool order_has_failed(const json_t *data, bool for_agent);
/* Whether an agent waits for a server to be upgraded, or for the trial of another agent. live has the names
 * of the reachable nodes as its keys. */
bool order_agent_waits(const json_t *data, const char *agent, const json_t *live);

#endif
