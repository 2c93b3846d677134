/*
 * What an agent may do with replicated and retained volumes (docs/security/agents.md). Agents run the same
 * code as servers, and their servers hold them to these rules. Pure; objects are borrowed.
 */
#ifndef KATENA_REPLICATION_KEPT_RIGHTS_PLAN_H
#define KATENA_REPLICATION_KEPT_RIGHTS_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Whether it is a volume of either kind. */
bool kept_is_managed(const json_t *volume);
/* Whether the volume names the node: as its primary, or for a copy or an earlier directory. */
bool kept_involves(const json_t *volume, const char *node);
/* Whether the agent was lost as the primary, and its directory has not been compared since. */
bool kept_awaits_comparison(const json_t *state, const char *agent);

/* If the update of a local volume reports the end of a conversion, which its node may do, applies that to
 * old. */
void kept_end_conversion(json_t *old, const json_t *volume);

/* Likewise if its node retains it because it has lost its claim (mount_guard_plan.h). claim is the one that
 * old names, or NULL. */
void kept_begin_retention(json_t *old, const json_t *volume, const json_t *claim);

/* Checks an update of such a volume, except for which finalizers it adds. may_take: the volume may fail
 * over or move to it now. ERR_FORBIDDEN, with a text that continues "the agent is not allowed to". */
int kept_check_update(const json_t *volume, const json_t *old, const char *agent, bool may_take,
                      struct err *err);

#endif
