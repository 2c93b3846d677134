/* What an agent reads and writes of the ConfigMap of an automatic upgrade. Pure. */
#ifndef KATENA_AGENTS_UPGRADE_PLAN_H
#define KATENA_AGENTS_UPGRADE_PLAN_H

#include <jansson.h>

/* As autoupgrade/order.h has them. */
#define ORDER_NAMESPACE "kube-system"
#define ORDER_NAME "katena-update"
#define ORDER_SHELF "update"
#define ORDER_AGENT "agent."
#define ORDER_AGENT_FAILED "agentFailed"
#define ORDER_TRYING "trying"

/* A new merge patch with what counts of an agent's update: its own progress, and that it has rolled back. */
json_t *upgrade_plan_report(const json_t *order, const char *agent);

/* If a ConfigMap is that one, replaces its data by a copy without the other agents, except those in a trial.
 */
void upgrade_plan_trim(json_t *configmap, const char *agent);

#endif
