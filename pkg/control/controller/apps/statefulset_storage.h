/* Writes the claims of a StatefulSet's pods to the API: carries out what statefulset_claims.h decides. */
#ifndef KATENA_CONTROLLER_STATEFULSET_STORAGE_H
#define KATENA_CONTROLLER_STATEFULSET_STORAGE_H

#include "controller/apps/statefulset_plan.h"
#include "controller/manager_internal.h"

/* Says whose the claims of the pods are that there are, and makes those that are missing, also of the pods
 * that the plan makes. An error: one of these must not be made yet. */
int statefulset_store(struct controller *self, const struct statefulset_view *view,
                      const struct statefulset_plan *plan, struct err *err);

#endif
