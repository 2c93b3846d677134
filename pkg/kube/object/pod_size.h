/*
 * The resources of a Pod during an in-place resize. Its containers then have three sizes: the one that the
 * spec requests, the one that the node has allocated (allocatedResources in their statuses), and the one that
 * they run with (resources in their statuses). Pure.
 */
#ifndef KATENA_OBJECT_POD_SIZE_H
#define KATENA_OBJECT_POD_SIZE_H

#include <jansson.h>

#define POD_RESIZE_PENDING "PodResizePending"
#define POD_RESIZE_IN_PROGRESS "PodResizeInProgress"

enum pod_size {
    POD_SIZE_GRANTED, /* what it holds of its node */
    POD_SIZE_LARGEST, /* of the three, but for a wish that the node can never grant */
};

/* The Pod with that size in its spec. A new reference, mostly to pod itself: not to be changed. */
json_t *pod_sized(const json_t *pod, enum pod_size size);

/* A copy of a Pod in which the members of its containers may be replaced; the rest is shared. The caller's.
 */
json_t *pod_size_copy(const json_t *pod);

#endif
