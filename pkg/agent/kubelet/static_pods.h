/*
 * Static pods: one for each file in <data-dir>/pod-manifests. A node's own API server is always available, so
 * the kubelet maintains them there as Pod objects, and runs them like all other pods.
 */
#ifndef KATENA_KUBELET_STATIC_PODS_H
#define KATENA_KUBELET_STATIC_PODS_H

#include <jansson.h>

struct kubelet;
struct static_pods;

struct static_pods *static_pods_new(struct kubelet *k);
void static_pods_start(struct static_pods *s); /* once the Node is there */
void static_pods_free(struct static_pods *s);  /* once no task runs any more */

/* From the watch of the node's pods. */
void static_pods_notice(struct static_pods *s, const json_t *pod);

#endif
