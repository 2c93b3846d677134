/*
 * Decides whether a pod is stale: it keeps something of a change after the change's objects are restored.
 * Pure. Objects are borrowed, and NULL where they are absent.
 */
#ifndef KATENA_UNDO_STALE_PLAN_H
#define KATENA_UNDO_STALE_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define REVERSAL_PENDING UINT64_MAX

/* What an undo does to one object, or has done. */
struct reversal {
    const char *resource;
    json_t *wrong, *right;
    uint64_t from_rv, until_rv; /* the period in which it was wrong, which may end with REVERSAL_PENDING */
    bool recreated;             /* it has another UID than before the change */
};

/* When a pod reads the part of an object that was wrong. */
enum stale_if {
    STALE_NEVER,
    STALE_IF_STARTED, /* a container has started in the period */
    STALE_IF_CREATED, /* the pod was created in the period */
    STALE_IF_OLDER,   /* the pod was created before its end */
};

/* [{resource, name, keySource}], the caller's: the ConfigMaps, Secrets and ServiceAccount that a pod reads.
 */
json_t *stale_sources(const json_t *pod);
/* The reversal is of the object that an item of that list names. */
enum stale_if stale_by_source(const struct reversal *r, const json_t *item, const json_t *pod);

/* Whether objects of a resource change pods in admission. */
bool stale_is_admission(const char *resource);
enum stale_if stale_by_admission(const struct reversal *r, const json_t *pod, const json_t *namespace);

/* The reversal is of the pod's workload. Pods that its controller replaces by itself are not stale. */
enum stale_if stale_by_template(const struct reversal *r, const json_t *pod);

/* By the versions that the pod had at both ends of the period. No clock is used, since those of nodes differ.
 */
bool stale_in_period(enum stale_if condition, const json_t *at_start, const json_t *at_end);
/* Whether a container of the earlier version of a pod has not been restarted since. */
bool stale_keeps_container(const json_t *earlier, const json_t *pod);

/* Whether a StatefulSet waits for a pod of a revision that it has abandoned. */
bool stale_blocks_rollout(const json_t *workload, const json_t *pod);
/* Whether the kubelet delays the next attempt to start a container, which it does for up to five minutes. */
bool stale_is_backing_off(const json_t *pod);
/* Whether the pod has a volume whose data is deleted with it. */
bool stale_has_scratch_data(const json_t *pod);

#endif
