/*
 * Pod volumes whose data is outside the pod's directory: PersistentVolumeClaims, and inline volumes that name
 * a CSI driver, an NFS server or a disk. The pod's directory has a link to the data; the removal of that
 * directory stops at mount points.
 */
#ifndef KATENA_VOLUME_CLAIM_VOLUME_H
#define KATENA_VOLUME_CLAIM_VOLUME_H

#include "volume/volume.h"

/* Where the links lie, below <data-dir>/pods/<uid>/volumes. */
#define CLAIM_VOLUME_DIR "katena.io~claim"
/* Below <data-dir>: VOLUME/volume is such a link while NFS-Ganesha exports it. */
#define CLAIM_VOLUME_SHARES "shares"

extern const struct client_resource claim_volume_claims;

/* Makes the link, once the claim has a volume that is on this node. Fails also later when the directory of a
 * local or provisioned volume is not there: the runtime would make an empty one, which a disk that comes
 * later hides. */
int claim_volume_setup(const struct volume_context *context, const json_t *volume, const char *link,
                       struct err *err);

/* The pods of a volume's claim that have not ended, on a node or (NULL) anywhere; the caller's. */
int claim_volume_pods(struct client *client, const json_t *volume, const char *node, json_t **pods,
                      struct err *err);

/* Whether a volume of this node can be used now. Mounts its image. */
int claim_volume_check_ready(const json_t *volume, struct err *err);

/* Where the link leads, the caller's; NULL: nowhere. */
char *claim_volume_path(const char *link);

bool claim_volume_is_device(const char *path);
/* Whether a device is mounted at path to be read only, which alone keeps nobody from writing to it. */
bool claim_volume_is_read_only(const char *path);

/* Whether the pod's volume of that name is to get the label of its containers. */
bool claim_volume_relabels(const char *pod_dir, const char *name);

/* Gives the files at path to the pod's fsGroup, if it has one. */
int claim_volume_set_group(const json_t *pod, const char *path, struct err *err);

/* Whether a pod that has a directory on the node, or an export, has a link to path. */
bool claim_volume_used(const char *data_dir, const char *path);
bool claim_volume_used_by(const char *data_dir, const char *pod_uid, const char *path);

/* While a directory is locked, no further pod gets a link to it. The lock ends with the process. It begins as
 * zeros; locking the same path again does nothing. */
struct claim_volume_lock {
    char *file;
    int fd;
};
int claim_volume_lock(struct claim_volume_lock *lock, const char *path, struct err *err);
void claim_volume_unlock(struct claim_volume_lock *lock);

#endif
