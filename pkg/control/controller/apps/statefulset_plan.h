/*
 * Decides the next actions for a StatefulSet, from the pods that it controls. Pure.
 *
 * A pod's name is its identity: "web-2" is ordinal 2 of the set "web". So a pod is created only if no object
 * has that name, in whatever state, and two pods with the same name never exist.
 */
#ifndef KATENA_CONTROLLER_STATEFULSET_PLAN_H
#define KATENA_CONTROLLER_STATEFULSET_PLAN_H

#include "controller/apps/revision_plan.h"

#define STATEFULSET_BURST 500 /* pods made in one go */
#define STATEFULSET_NAME_LABEL "statefulset.kubernetes.io/pod-name"
#define STATEFULSET_INDEX_LABEL "apps.kubernetes.io/pod-index"
#define STATEFULSET_HASH_LABEL "controller.kubernetes.io/hash" /* of its revisions */

/* What is there; all borrowed. */
struct statefulset_view {
    const json_t *set;
    const json_t *pods;    /* each is the set's by its name, too */
    const json_t *current; /* the revision of the pods that are not to be updated */
    const json_t *update;  /* that of the set's template */
    const json_t *away;    /* has the names of nodes that cannot be reached; NULL: none */
    int64_t now_us;
};

struct statefulset_plan {
    json_t *create;  /* numbers; owned, as are the others */
    json_t *remove;  /* pods */
    json_t *label;   /* pods whose labels do not tell who they are */
    json_t *evicted; /* pods of unreachable nodes that ask for a replacement, and still have its name */
};

/* First come pods that are missing, then those that are too many, then those of older templates. Where the
 * set is ordered, each step waits until the one before has led to an available pod, or to none. */
void statefulset_plan(struct statefulset_plan *out, const struct statefulset_view *view);
void statefulset_plan_free(struct statefulset_plan *plan);

/* The number of a pod by its name; -1: it is not the set's. */
int64_t statefulset_number(const json_t *set, const json_t *pod);
/* Whether a pod is none too many. */
bool statefulset_wants(const json_t *set, const json_t *pod);
/* Whether a second pod of this name can run while the first may still do so. Not with a volume that one node
 * has alone (a kept one fails over by itself), nor with claims that would go with the first. volumes: the
 * PersistentVolumes of its claims. */
bool statefulset_can_have_twin(const json_t *pod, const json_t *volumes);
/* The pod of a number. Takes reference over, as pod_from_template does. */
json_t *statefulset_pod(const struct statefulset_view *view, int64_t number, json_t *reference);
/* The labels by which a pod is found. */
json_t *statefulset_labels(const json_t *set, int64_t number);

/* The revision of the pods that are not to be updated, of those in history. Borrowed. */
const json_t *statefulset_current(const json_t *set, const struct revision_plan *history);
/* A new array of the old revisions beyond spec.revisionHistoryLimit, oldest first. Those that are in use do
 * not count. */
json_t *statefulset_surplus(const struct statefulset_view *view, const struct revision_plan *history);

/* The status that the set should have. *due_us: when time alone makes a further pod available; 0: never. */
json_t *statefulset_status(const struct statefulset_view *view, int64_t *due_us);

#endif
