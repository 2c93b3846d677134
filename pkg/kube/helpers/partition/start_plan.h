/*
 * Whether this side of a partition may start a pod of a Job, a CronJob or a StatefulSet, which the other side
 * may start as well (docs/concepts/partitions.md). Pure.
 */
#ifndef KATENA_HELPERS_START_PLAN_H
#define KATENA_HELPERS_START_PLAN_H

#include "client/partition.h"

enum start_verdict {
    START_NOW,
    START_MINORITY,  /* the policy leaves it to the majority */
    START_ELSEWHERE, /* only unreachable nodes can run it */
    START_DOUBT,     /* a node has only just become unreachable, and may be back in a moment */
    START_MERGING,   /* nodes are back, and what they did meanwhile may be yet to come */
};

struct start_case {
    struct partition_view view;
    bool new_owner; /* created on this side since the fork */
    bool doubtful;  /* see unreachable_find */
    bool fits_here; /* on a reachable node */
    bool fits_away; /* on an unreachable one */
};

/* Never START_MERGING. */
enum start_verdict start_decide(const struct start_case *c);

/* Why a pod waits, for users; NULL where that is over in seconds. */
const char *start_reason(enum start_verdict verdict);

/* Whether a pod's nodeName, node selector, required node affinity and PersistentVolumes allow a node. With
 * failover, a kept volume allows any. */
bool start_fits(const json_t *pod, const json_t *volumes, const json_t *node, bool failover);

/* Whether a Job was created by its CronJob's schedule, and not by hand. */
bool start_is_scheduled(const json_t *job);

#endif
