/*
 * Restricts the plan of a StatefulSet to what this side of a partition may do (docs/concepts/partitions.md).
 */
#ifndef KATENA_CONTROLLER_STATEFULSET_SIDE_H
#define KATENA_CONTROLLER_STATEFULSET_SIDE_H

#include "controller/apps/statefulset_plan.h"
#include "controller/pod_control.h"

/* statefulset_plan, without pods that must not start here, and without the removal of those that they would
 * replace. *out is the caller's, also after a failure. *again_us as for pods_wait. */
int statefulset_plan_here(struct statefulset_plan *out, struct controller *self, struct start_gate *gate,
                          const struct statefulset_view *view, int64_t *again_us, struct err *err);

#endif
