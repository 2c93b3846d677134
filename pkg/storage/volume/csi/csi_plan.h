/*
 * Builds the requests to a CSI driver for a pod's volume. Pure.
 *
 * A *driver* is what it reported when it registered: name, endpoint, capabilities, and the members of
 * NodeInfo. A *request* has the members of all messages about a volume (cri/plugin.proto); each call uses
 * those that it needs.
 */
#ifndef KATENA_VOLUME_CSI_PLAN_H
#define KATENA_VOLUME_CSI_PLAN_H

#include "volume/csi/csi.h"

enum csi_capability {
    CSI_STAGES = 1,
    CSI_STATS = 2,
    CSI_EXPANDS = 3,
    CSI_COUNTS_WRITERS = 5,
    CSI_SETS_GROUP = 6,
};
bool csi_can(const json_t *driver, enum csi_capability capability);

struct csi_view {
    struct volume_origin source;
    const json_t *pod;
    const json_t *driver;
    const json_t *wishes; /* the spec of its CSIDriver; NULL: it has none */
    const char *plugin_dir;
};

/* The member csi of the entry or of the PersistentVolume. */
const json_t *csi_settings(const struct volume_origin *source);

/* Where the volume is published; for this the view needs no driver. The caller's. */
char *csi_target(const struct csi_view *view);

/* Without what has to be read: secrets, tokens, and what the attacher has said. The caller's; NULL with err:
 * the driver is not for such volumes. */
json_t *csi_request(const struct csi_view *view, struct err *err);

/* Adds to a request's volume_context what only a call for one pod has. */
void csi_tell_of_pod(json_t *request, const struct csi_view *view);

/* Whether the kubelet has to give the files to the pod's fsGroup. */
bool csi_wants_group(const struct csi_view *view, const json_t *request);

/* Whether the driver has enlarged the volume and waits for the node's part; the claim once that is done, the
 * caller's. */
bool csi_wants_expansion(const struct volume_origin *source);
json_t *csi_expanded_claim(const struct volume_origin *source);
/* The claim after the driver has refused that, the caller's; NULL: it says so already. */
json_t *csi_unexpanded_claim(const struct volume_origin *source, const struct err *why, int64_t now_us);
/* Whether another node may have enlarged the volume, of which a pod here has got this size (0: not known). */
bool csi_expanded_elsewhere(const struct volume_origin *source, int64_t size);

#endif
