/*
 * Decides what spec.onBreach does, and has the capacity planner check it. Pure; results are the caller's. The
 * planner changes the snapshot. An error says why nothing is done.
 */
#ifndef KATENA_WITNESS_REMEDY_PLAN_H
#define KATENA_WITNESS_REMEDY_PLAN_H

#include "scheduler/snapshot.h"

/* Whether there is an action, the breach has lasted long enough, and the cooldown is over. */
bool remedy_is_due(const json_t *objective, int64_t now_us);
/* The pod named `suspect` (may be NULL), or else one that is not ready. Borrowed; NULL: there is none. */
const json_t *remedy_failing_pod(const json_t *pods, const char *suspect);

/* A Move to the node that the scheduler would choose. */
int remedy_plan_move(struct snapshot *world, const json_t *pod, json_t **move, struct err *err);
/* Whether the workload may have one more replica. */
int remedy_check_scale(const json_t *objective, const json_t *workload, const json_t *autoscalers,
                       struct err *err);
/* A patch of the scale subresource for one more replica like `pod`. */
int remedy_plan_scale(struct snapshot *world, const json_t *workload, const json_t *pod, json_t **patch,
                      struct err *err);

#endif
