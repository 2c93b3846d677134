/* Which pods in an external container runtime are this node's. The runtime may also have those of another
 * kubelet, with the same labels. Does I/O; any thread. */
#ifndef KATENA_KUBELET_POD_ORIGIN_H
#define KATENA_KUBELET_POD_ORIGIN_H

#include "cri/runtime.h"

#include <stdbool.h>

/* Whether the node with that data directory has created the sandbox or container with these labels. */
bool pod_origin_is_node(const char *data_dir, Cri__Pair *const *labels, size_t count);

/* Whether a pod that the node has not created runs in the runtime at that socket. False if the runtime does
 * not answer. Blocks for a few seconds at most. */
bool pod_origin_has_others(const char *data_dir, const char *socket_path);

#endif
