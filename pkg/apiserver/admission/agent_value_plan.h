/*
 * Checks the values that an agent writes, where agent_write_plan.h has allowed their place. A value that it
 * leaves as it was always passes. Pure; objects are borrowed, and those that an object refers to are NULL if
 * they do not exist. Results are as in agent_write_plan.h.
 */
#ifndef KATENA_ADMISSION_AGENT_VALUE_PLAN_H
#define KATENA_ADMISSION_AGENT_VALUE_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Of any object; old may be NULL. Others could not write to one that has reached the limit of its size. */
int agent_check_size(const char *resource, const json_t *object, const json_t *old, struct err *err);

/* The annotations of its Node, and among them its WireGuard key. nodes: an array of all. */
int agent_check_node_annotations(const json_t *node, const json_t *old, struct err *err);
int agent_check_node_key(const json_t *node, const json_t *nodes, struct err *err);

/* Whether an update of a claim is one of the two patches of helpers/claim_refusals.h. Both may be NULL. */
bool agent_only_refuses(const json_t *claim, const json_t *old, const char *agent);
int agent_check_claim_status(const json_t *claim, const json_t *old, const json_t *volume, struct err *err);
int agent_check_snapshot_status(const json_t *snapshot, const json_t *old, const json_t *volume,
                                struct err *err);

/* The path, capacity and annotations of any volume; old NULL: it is new. claim: the one in its claimRef. */
int agent_check_volume_values(const json_t *volume, const json_t *old, const json_t *claim, struct err *err);
/* A volume that it has provisioned for a claim of that class. */
int agent_check_provisioned(const json_t *volume, const json_t *claim, const json_t *class, struct err *err);
int agent_check_volume_deletion(const json_t *volume, const json_t *claim, struct err *err);

/* Whether an update gives a mirrored volume a new id, or the agent's replica a new key. */
bool agent_changes_mirror_identity(const json_t *volume, const json_t *old, const char *agent);
/* That these are not another volume's or node's. volumes and nodes: arrays of all. */
int agent_check_mirror_identity(const json_t *volume, const json_t *old, const char *agent,
                                const json_t *volumes, const json_t *nodes, struct err *err);

#endif
