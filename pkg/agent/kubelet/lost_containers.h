/*
 * Kills containers that still run although the runtime no longer knows them, as after the loss of
 * containerd's database. Nodes on one host share the cgroup /katena, so an ID alone does not show whose a
 * container is.
 */
#ifndef KATENA_KUBELET_LOST_CONTAINERS_H
#define KATENA_KUBELET_LOST_CONTAINERS_H

#include "kubelet/kubelet_internal.h"

/* Those under the shims of the node's own containerd, also sandboxes and what no pod's status names.
 * Any thread. */
void lost_containers_kill_all(const char *data_dir);

/* An instance that only the pod's status names, if it has the pod's file for the termination message mounted.
 * On the pod's task. */
void lost_containers_kill(const struct kubelet_container *c, const json_t *object,
                          const struct kubelet_instance *instance);

#endif
