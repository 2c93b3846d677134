/*
 * Volumes of CSI drivers on this node: the drivers register, and stage, publish and expand what pods need.
 * See docs/csi.md.
 *
 * Threads: a pod's volumes are set up and released by its task.
 */
#ifndef KATENA_KUBELET_CSI_H
#define KATENA_KUBELET_CSI_H

#include "kubelet/volume.h"

struct kubelet;
struct csi;

/* Puts the pods that have volumes from before into the kubelet's table, on which nobody works yet. */
struct csi *csi_new(struct kubelet *k);
void csi_start(struct csi *csi); /* to look for drivers, once the Node is there */
void csi_free(struct csi *csi);  /* once no task runs any more */

/* From the watch of the own Node: has it put right if it names other volumes as in use than there are. */
void csi_check_node(struct csi *csi, const json_t *node);

/* Lets mounts pass between the host and a container with these, if it looks like that of a driver. */
int csi_share_for(struct csi *csi, const struct pod_mounts *mounts, struct err *err);

/* What a volume of a pod stands for. */
struct csi_source {
    const json_t *entry;          /* of the pod's volumes */
    const json_t *claim, *volume; /* NULL: the entry names the driver itself */
};

/* Has the volume published, unless it is. *path is where, the caller's. */
int csi_setup(const struct volume_context *context, const struct csi_source *source, char **path,
              struct err *err);

/* Gives back the volumes of a pod whose containers have ended. Cheap where it has none. */
int csi_release(struct csi *csi, const char *uid, const char *pod_dir, struct err *err);

/* Whether a driver has published a volume at path. *out, the caller's, says in the words of a Summary how
 * full it is; NULL: the driver does not tell. */
bool csi_stats(struct csi *csi, const char *path, json_t **out);

#endif
