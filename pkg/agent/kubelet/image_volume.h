/*
 * Image volumes. Each is a view of containerd's snapshots, mounted read-only at <pod's
 * directory>/images/<volume>. The view outlives the image's name, the image and a reboot, so a pod has the
 * same files for as long as it exists. CRI has such mounts only since containerd 2.1, and without that
 * guarantee.
 *
 * Threads: the pod's task.
 */
#ifndef KATENA_KUBELET_IMAGE_VOLUME_H
#define KATENA_KUBELET_IMAGE_VOLUME_H

#include "kubelet/kubelet_internal.h"

/* Mounts those that a container has, and pulls what is missing. Fails as pod_image_ensure does. */
int image_volumes_mount(struct kubelet_container *c, const json_t *object, const json_t *spec);

/* Of a pod whose containers are gone, before its directory is removed. */
int image_volumes_release(struct kubelet_pod *pod, struct err *err);

#endif
