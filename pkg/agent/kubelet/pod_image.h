/*
 * Image pulls for a container or one of its volumes: checks whether the image is present, and pulls it with
 * the pod's credentials.
 */
#ifndef KATENA_KUBELET_POD_IMAGE_H
#define KATENA_KUBELET_POD_IMAGE_H

#include "kubelet/state.h"

/* Applies a pull policy, and tells what happens by events. *status is the image that is there, the caller's
 * also on failure. On failure the container has the reason why it waits, and the time of the next attempt. */
int pod_image_ensure(struct kubelet_container *c, const json_t *object, const char *image, const char *policy,
                     Cri__ImageStatusResponse **status);

/* Whether the container waits for an image, and one was imported since its last attempt. */
bool pod_image_may_have_come(const struct kubelet_container *c);

#endif
