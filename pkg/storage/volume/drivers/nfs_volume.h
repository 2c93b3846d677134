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

/* ---- mounts of shared volumes whose server has gone for good; any thread ---- */

/* Record in a pod's directory that the pod will not run again, and that none of its containers is left. Both
 * do nothing for a pod without such a mount. */
void nfs_volume_note_stopping(const char *pod_dir);
void nfs_volume_note_stopped(const char *pod_dir);

/* The mounts of shared volumes in a table like /proc/self/mounts, except those of pods that have stopped. The
 * result, the caller's, is [{"point", "pod": its UID, "volume", "address", "port", "stopping"}]. No NFS
 * server is asked. */
json_t *nfs_volume_shared_mounts(const char *data_dir, const char *table);

/* Fails the requests that now wait for the server of a mount, also those from other mounts of the same
 * export. Their data is lost. Later requests wait again, so the mount stays, and the caller repeats this. */
int nfs_volume_abort(const char *point, struct err *err);

#endif
