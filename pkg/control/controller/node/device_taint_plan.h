/* Decides which pods have to leave their devices because of taints. Pure. */
#ifndef KATENA_CONTROLLER_DEVICE_TAINT_PLAN_H
#define KATENA_CONTROLLER_DEVICE_TAINT_PLAN_H

#include <jansson.h>
#include <stdint.h>

/* The NoExecute taints that ResourceSlices give, as lists by the slices' node ("" for none) and the IDs of
 * their devices. The caller's. */
json_t *device_taints_of_slices(const json_t *slices);

/* When the consumers of a claim are to be evicted, by those taints and by a list of DeviceTaintRules;
 * INT64_MAX: never. */
int64_t device_taint_eviction_us(const json_t *claim, const json_t *of_slices, const json_t *rules);

/* How many pods of a list of claims a rule evicts, or would if its effect were NoExecute. */
size_t device_taint_pods_affected(const json_t *rule, const json_t *claims);

#endif
