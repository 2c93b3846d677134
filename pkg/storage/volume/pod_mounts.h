/* The list of mounts and devices of a container. It owns its strings, and starts zero-initialized. */
#ifndef KATENA_VOLUME_POD_MOUNTS_H
#define KATENA_VOLUME_POD_MOUNTS_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

/* One mount, or device, to be made in a container. */
struct pod_mount {
    char *host_path;
    char *container_path;
    bool read_only;
    int propagation;     /* Cri__MountPropagation */
    bool read_only_tree; /* also what is mounted below, where the runtime can */
    bool is_payload;     /* a whole volume with contents from the API, to which no container can write */
    bool relabel;        /* with SELinux, its files get the label of the container */
    bool unmapped; /* its ids stay those of the host in a user namespace, since overlayfs cannot map them */
    char *permissions; /* of a device, "rw"; NULL: it is a mount */
};
struct pod_mounts {
    struct pod_mount *items;
    size_t count;
};
void pod_mounts_add(struct pod_mounts *mounts, const char *host_path, const char *container_path,
                    bool read_only);
void pod_mounts_add_device(struct pod_mounts *mounts, const char *host_path, const char *container_path,
                           const char *permissions);
/* Creates the mount points that lie in a volume with contents from the API. The runtime cannot, since that is
 * read-only. */
int pod_mounts_make_nested_points(const struct pod_mounts *mounts, struct err *err);
void pod_mounts_free(struct pod_mounts *mounts);

#endif
