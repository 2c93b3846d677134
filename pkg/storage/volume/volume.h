/*
 * The volumes of a pod on the host: <data-dir>/pods/<uid>/volumes/<type>/<name>. Contents that come from the
 * API (config maps, secrets, projections, the downward API) are updated atomically, so that a reader sees one
 * whole version: the files are in a directory of their own, and the link "..data" is pointed to it
 * (volume_payload.c).
 */
#ifndef KATENA_VOLUME_VOLUME_H
#define KATENA_VOLUME_VOLUME_H

#include "base/buf.h"
#include "client/client.h"
#include "volume/fields.h"
#include "volume/pod_mounts.h"

/* In a pod's directory: see image_volume.h. What lies in "volumes" counts as the pod's own use of the disk.
 */
#define VOLUME_IMAGES "images"

struct volume_context {
    struct client *client;
    const struct fields_context *fields;
    const char *pod_dir, *node;
    json_t
        *follow; /* not NULL: the pod is yet to move here. Kept volumes are left out, and their paths added */
    bool first;  /* this process has not set the pod's volumes up yet */
    struct volume_records *records;
    struct csi *csi;
    const char *selinux_label; /* see selinux_file_label; NULL: the node uses no SELinux */
    int cancel_fd;             /* ends programs that take long, see base/subprocess.h */
    int64_t now_us;            /* wall clock */
    int64_t *due_us;           /* out: when to come again, as for a token; 0: never */
    bool *waiting;   /* out: set when a volume fails because it is not attached yet, or a signer has not
                        answered yet */
    bool *is_usable; /* out, may be NULL: whatever has failed still has its earlier files */
    struct event_recorder *events; /* may be NULL */
};

/* What a volume of a pod stands for. */
struct volume_origin {
    const json_t *entry;          /* of the pod's volumes */
    const json_t *claim, *volume; /* NULL: the entry says it all */
};

/* Makes all volumes of the pod, or brings their contents up to date. Tells of the first that fails, its
 * name in *failed (borrowed from the pod). */
int volume_setup_all(const struct volume_context *context, const char **failed, struct err *err);

/* A number that identifies the generation of the cluster's keys, for the whole process. Tokens that were
 * issued in another one are replaced at the next volume_setup_all. Returns whether it has changed. Any
 * thread. */
bool volume_tokens_set_generation(uint32_t generation);

/* Appends how long that has taken for each plugin, for /metrics. */
void volume_put_metrics(struct buf *out);
/* The plugin of an entry of a pod's volumes, such as "kubernetes.io/secret"; static. NULL: it has none. */
const char *volume_plugin(const json_t *volume);

/* False if a volume that exists only for the pod has lost files, or its mount, since it was set up. */
bool volume_all_intact(const json_t *pod, const char *pod_dir);

/* Unmounts and removes all below pod_dir. Succeeds when there is nothing. */
int volume_teardown_all(const char *pod_dir, struct err *err);

/* The same for the volumes that exist only for the pod: emptyDirs, and those with contents from the API. */
int volume_teardown_own(const char *pod_dir, struct err *err);

/* Adds a container's volumeMounts, in their order, and its volumeDevices. env serves subPathExpr. */
int volume_mounts(struct pod_mounts *mounts, const json_t *pod, const json_t *container, const char *pod_dir,
                  const json_t *env, struct err *err);

/* The volume of the pod with that name, borrowed; NULL: none. */
const json_t *volume_named(const json_t *pod, const char *name);

/* Whether the pod has a volume (or one of a projection) from this config map or secret. */
bool volume_uses(const json_t *pod, bool secret, const char *name);

/* Where a volume is, if it is an emptyDir, else NULL. The caller frees it. */
char *volume_empty_dir(const char *pod_dir, const json_t *volume);

/* Makes what the type of the hostPath in volume wants at path, or checks it. */
int volume_setup_host_path(const json_t *volume, const char *path, struct err *err);

/* Creates a directory and those above it. */
int volume_make_dirs(const char *path, unsigned mode, struct err *err);

#endif
