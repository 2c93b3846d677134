/*
 * The placement of a replicated volume: the constraints that its pods put on the node that it moves to. The
 * volume's state keeps them, so that it also finds the right node while it has no pod. Pure.
 *
 * A placement is an array of pods that have only {"spec": {"nodeSelector", "affinity", "tolerations"}}.
 */
#ifndef KATENA_REPLICATION_KEPT_PLACEMENT_PLAN_H
#define KATENA_REPLICATION_KEPT_PLACEMENT_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* That of a pod without constraints, which the state does not store. The caller's. */
json_t *kept_placement_default(void);
/* Adds the constraints of a pod, unless they are there. */
void kept_placement_add_pod(json_t *placement, const json_t *pod);
/* Adds the node affinity of another volume of such a pod (may be NULL), unless that volume can move too. */
void kept_placement_add_volume(json_t *placement, const json_t *volume);

/* Whether a Node satisfies all of an array of pods, or a placement. NULL allows any. */
bool kept_placement_allows(const json_t *pods, const json_t *node);

/* Whether an array of pods has one on that node; "": on none yet. The second ignores those being deleted. */
bool kept_has_pod_on(const json_t *pods, const char *node);
bool kept_pod_stays_on(const json_t *pods, const char *node);

#endif
