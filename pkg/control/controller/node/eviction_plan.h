/*
 * Taint-based eviction: decides what the NoExecute taints of its node mean for a pod, under the partition
 * policy (docs/concepts/partitions.md). Pure. Times are wall-clock times.
 */
#ifndef KATENA_CONTROLLER_EVICTION_PLAN_H
#define KATENA_CONTROLLER_EVICTION_PLAN_H

#include "client/partition.h"

struct eviction_view {
    const json_t *node;
    const json_t *taints; /* the node's, from taints_dated */
    enum client_liveness liveness;
    struct partition_view partition; /* for the pod's namespace */
    bool kept_volume;                /* the pod has one */
    bool created_here;               /* see client_created_on_this_side */
    /* Until when a side that has just become the majority waits for the remaining nodes; 0: it does not. */
    int64_t regrouping_until_us;
    int64_t strict_regrouping_until_us; /* the same under Strict, where the witness does not count */
    /* Since when this side has been the majority, without a witness and without the node. */
    int64_t outvoted_since_us;
    int64_t merged_us; /* when a merge last brought a pod that the node has started; 0: never */
    int64_t grace_us;  /* for which a sign of the node's return suspends evictions for its absence */
    int64_t now_us;
};

enum eviction_step {
    EVICTION_STAY,
    EVICTION_DELETE,  /* for good: the taint is no suspicion */
    EVICTION_REQUEST, /* see eviction_request */
    EVICTION_REMOVE,  /* see eviction_remove */
};

struct eviction_plan {
    enum eviction_step step;
    int64_t due_us; /* with EVICTION_STAY: when time alone changes that; INT64_MAX: never */
};

struct eviction_plan eviction_plan(const json_t *pod, const struct eviction_view *view);

#endif
