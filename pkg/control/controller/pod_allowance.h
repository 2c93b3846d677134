/*
 * Throttles pod creation: how many more pods a workload may get now. Without a quota, nothing else stops
 * `replicas: 1000000` from exhausting the memory of every node, so pods are created only as fast as earlier
 * ones start running. Pure.
 */
#ifndef KATENA_CONTROLLER_POD_ALLOWANCE_H
#define KATENA_CONTROLLER_POD_ALLOWANCE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* owner has spec.template, and perhaps spec.volumeClaimTemplates. pods are its own. Admission may have added
 * to them, so the newest is measured, too; of the others outlines are enough. One that has no pods may always
 * have one. */
size_t pod_allowance(const json_t *owner, const json_t *pods, int64_t now_us);
/* The index of that pod; 0 when there is none. */
size_t pod_allowance_sample(const json_t *pods);

/* How many pods like this one may be made in one go. */
size_t pod_allowance_like(const json_t *pod);

/* Whether the pods that a CronJob's active Jobs wait for leave no room for another Job. */
bool pod_allowance_spent(const json_t *jobs);

#endif
