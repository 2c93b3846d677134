/* Volumes on an NFS server, which the host's mount.nfs mounts below the directory of each pod. */
#ifndef KATENA_VOLUME_NFS_VOLUME_H
#define KATENA_VOLUME_NFS_VOLUME_H

#include "volume/volume.h"

/* Mounts the pod's volume of this name unless it is. holder has the member nfs: that volume, or the spec of a
 * PersistentVolume. *path is the caller's. */
int nfs_volume_setup(const struct volume_context *context, const char *name, const json_t *holder,
                     const json_t *mount_options, char **path, struct err *err);

/* The same for a shared volume of another node, once its export lists the pod. The kernel needs no helper for
 * that. */
int nfs_volume_setup_shared(const struct volume_context *context, const char *name, const json_t *volume,
                            char **path, struct err *err);

#endif
