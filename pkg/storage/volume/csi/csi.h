/*
 * Volumes of CSI drivers on this node: the drivers register, and stage, publish and expand what pods need.
 * See docs/storage/csi.md.
 *
 * Threads: a pod's volumes are set up and released by its task.
 */
#ifndef KATENA_VOLUME_CSI_H
#define KATENA_VOLUME_CSI_H

#include "volume/volume.h"
#include "volume/volume_host.h"

struct csi;

struct csi *csi_new(const struct volume_host *host, struct volume_records *records); /* borrows both */
void csi_start(struct csi *csi); /* to look for drivers, once the Node is there */
void csi_free(struct csi *csi);  /* once no task runs any more */

/* Lets mounts pass between the host and a container with these, if it looks like that of a driver. */
int csi_share_for(struct csi *csi, const struct pod_mounts *mounts, struct err *err);

/* Has the volume published, unless it is. *path is where, the caller's. */
int csi_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
              struct err *err);

/* Has the volume of a record with a driver unpublished, and unstaged if no other pod has it. */
int csi_release(struct csi *csi, const json_t *record, struct err *err);

/* Whether a driver has published a volume at path. *out, the caller's, says in the words of a Summary how
 * full it is; NULL: the driver does not tell. */
bool csi_stats(struct csi *csi, const char *path, json_t **out);

#endif
