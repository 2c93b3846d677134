/* Finds the routing objects that are not served in full, for alerts. Pure. */
#ifndef KATENA_INGRESS_BLOCKED_H
#define KATENA_INGRESS_BLOCKED_H

#include "ingress/plan.h"

/* A new set of subjects (subject.h). It leaves out an Ingress that gets no address, because its status shows
 * that. It follows from the objects alone, so all servers find the same. */
json_t *ingress_find_blocked(const struct ingress_plan *plan, const struct ingress_world *world);

#endif
