/*
 * Frees the pod IPs that are reserved for no sandbox, as after a power failure or the loss of containerd's
 * database. Only for the node's own containerd. Any thread that may block.
 */
#ifndef KATENA_KUBELET_LEAKED_ADDRESSES_H
#define KATENA_KUBELET_LEAKED_ADDRESSES_H

#include "kubelet/kubelet_internal.h"

/* A sandbox gets its address before the runtime lists it. So the caller has read the reservations
 * (cri/host_local.h) first, has then seen that no sandbox is being created, and has listed the sandboxes
 * last. False: the runtime has not answered, and nothing was freed. */
bool leaked_addresses_free(struct kubelet *k, json_t *reservations,
                           const Cri__ListPodSandboxResponse *sandboxes);

#endif
