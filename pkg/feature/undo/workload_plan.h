/*
 * Decides whether a workload has recovered. A workload is a Deployment, StatefulSet, DaemonSet, ReplicaSet or
 * ReplicationController, or any other object with a condition Ready, such as a pod that none of them
 * controls. Pure; objects are borrowed.
 */
#ifndef KATENA_UNDO_WORKLOAD_PLAN_H
#define KATENA_UNDO_WORKLOAD_PLAN_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

bool workload_is(const json_t *workload, const char *kind); /* a custom kind of that name is another */
bool workload_is_observed(const json_t *workload);          /* its status is that of its present spec */
bool workload_rolls_out(const json_t *workload);            /* a new template replaces all its pods */
bool workload_is_updating(const json_t *workload);

/* How many replicas are not ready or not updated; 0: it is ready. pods: its active ones, which are counted
 * because the status follows them with a delay; NULL: the status counts. */
int64_t workload_shortfall(const json_t *workload, const json_t *pods);

/* Falls as it recovers: the shortfall, plus the pods that are not created yet. Their controller may be in
 * back-off for most of the undo's timeout, so their creation has to count as progress. */
int64_t workload_steps_left(const json_t *workload, const json_t *pods);

/* Whether it has a shortfall that the earlier version does not explain. before NULL: it did not exist. */
bool workload_is_worse(const json_t *workload, const json_t *pods, const json_t *before);

/* Appends why it has a shortfall. */
void workload_explain(struct buf *out, const json_t *workload, const json_t *pods);

/* Those of init containers first; the array is the caller's. */
json_t *workload_container_statuses(const json_t *pod);

#endif
