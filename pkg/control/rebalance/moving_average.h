/*
 * The resource usage of pods, as a moving average over the kubelet's counters. A gauge, which holds the
 * averages, is immutable. Pure.
 */
#ifndef KATENA_REBALANCE_MOVING_AVERAGE_H
#define KATENA_REBALANCE_MOVING_AVERAGE_H

#include "validator/plan.h"

/* A new gauge from the one before (NULL: none) and a Summary that was read so much later. */
json_t *gauge_next(const json_t *before, const json_t *summary, int64_t elapsed_us);
/* False: the pod has not been seen twice, and only its memory is known. */
bool gauge_pod(const json_t *gauge, const char *uid, struct plan_amount *out);
struct plan_amount gauge_sum(const json_t *gauge);

#endif
