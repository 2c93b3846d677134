/*
 * In-place pod resize. The resources that the spec requests are first granted, to all containers or none, and
 * then applied.
 *
 * The kubelet does no resource accounting for the node. It grants by writing the new allocatedResources into
 * the status, and the chain refuses that write, like a binding, if they do not fit. So a resize and a new pod
 * never get the same capacity.
 *
 * Resizes that did not fit are retried one at a time whenever pods may have freed capacity (resize_order.c).
 *
 * Threads: the pod's task, unless stated otherwise.
 */
#ifndef KATENA_KUBELET_POD_RESIZE_H
#define KATENA_KUBELET_POD_RESIZE_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct kubelet;
struct kubelet_pod;

struct pod_resize {
    char *refusal;        /* why the wish is not granted; NULL: there is none that waits */
    atomic_bool deferred; /* it may be, when another pod leaves room; read by the watch, too */
    atomic_uint tried;    /* the kubelet's room_changes before the last attempt; read by other pods */
    int64_t generation;   /* of the wish */
    char *failure;        /* why what is granted is not applied */
    int failures;
    int64_t retry_us; /* wall clock */
    bool under_way;
};

/* Takes the sizes of the containers from the API, at the pod's first turn. */
void pod_resize_begin(struct kubelet_pod *pod, const json_t *object);
void pod_resize_clear(struct pod_resize *resize);

/* Whether the spec asks for something else than is granted. */
bool pod_resize_wanted(const struct kubelet_pod *pod, const json_t *object);

/* Grants what the spec asks for, if that is something new and the node is large enough. True: the caller
 * writes the status now, and calls one of the next two. */
bool pod_resize_propose(struct kubelet_pod *pod, const json_t *object);
void pod_resize_confirm(struct kubelet_pod *pod, const json_t *object);
/* Goes back to what the API shows as granted. lacking: the resource that the chain has not enough of; NULL:
 * the write failed for another reason. */
void pod_resize_withdraw(struct kubelet_pod *pod, const json_t *object, const char *lacking);

/* Gives running containers what is granted, or marks them as outgrown. Returns when to try again by the wall
 * clock; INT64_MAX: no need to. */
int64_t pod_resize_apply(struct kubelet_pod *pod, const json_t *object);
bool pod_resize_in_progress(const struct kubelet_pod *pod);

/* The object with what is granted in its spec, for all that is made from it. A new reference. */
json_t *pod_resize_granted(const struct kubelet_pod *pod, json_t *object);

/* ---- resize_order.c ---- */

/* Whether the first pod gets room before the second. Pure. */
bool pod_resize_precedes(const json_t *first, const json_t *second);

/* Whether a pod takes less of its node than before, or may. Pure. */
bool pod_resize_leaves_room(const json_t *before, const json_t *after);

/* Wakes the pods that wait for room. Any thread, under the kubelet's lock. */
void pod_resize_room_changed(struct kubelet *k);

/* 0: the pod may try now, and calls pod_resize_tried then, with what room_changes was before. Else when to
 * ask again at the latest, by the wall clock; INT64_MAX: it is woken. */
int64_t pod_resize_turn(struct kubelet_pod *pod, const json_t *object);
void pod_resize_tried(struct kubelet_pod *pod, unsigned room_changes);

#endif
