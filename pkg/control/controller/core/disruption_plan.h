/* Computes the status of a PodDisruptionBudget. Pure. */
#ifndef KATENA_CONTROLLER_DISRUPTION_PLAN_H
#define KATENA_CONTROLLER_DISRUPTION_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* How long a pod whose eviction was allowed may take until it is being deleted. */
#define DISRUPTION_TIMEOUT_US 120000000LL

struct disruption_view {
    const json_t *budget;
    const json_t *pods; /* those that it is for */
    int64_t wanted;     /* how many pods their controllers want, where disruption_needs_scale */
    int64_t now_us;
};

/* Whether the budget speaks of a share of what controllers want, and not of pods that are there. */
bool disruption_needs_scale(const json_t *budget);

/* The caller owns it. *due_us: when it is another one without any change; 0: never. */
json_t *disruption_status(const struct disruption_view *view, int64_t *due_us);

/* Whether a pod's eviction was allowed so long ago that it will not come any more. */
bool disruption_failed(const struct disruption_view *view, const json_t *pod);

#endif
