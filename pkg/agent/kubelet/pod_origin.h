/* Which pods in an external container runtime are this node's. The runtime may also have those of another
 * kubelet, with the same labels. Does I/O; any thread. */
#ifndef KATENA_KUBELET_POD_ORIGIN_H
#define KATENA_KUBELET_POD_ORIGIN_H

#include <stdbool.h>

/* Whether the node with that data directory has created the sandboxes of the pod with that UID. */
bool pod_origin_is_node(const char *data_dir, const char *uid);

/* Whether a pod that the node has not created runs in the runtime at that socket. False if the runtime does
 * not answer. Blocks. */
bool pod_origin_has_others(const char *data_dir, const char *socket_path);

#endif
