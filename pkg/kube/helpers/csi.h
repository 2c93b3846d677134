/* What the kubelet, the controllers and the scheduler have to agree on about volumes of CSI drivers. Any
 * thread. */
#ifndef KATENA_HELPERS_CSI_H
#define KATENA_HELPERS_CSI_H

#include "client/client.h"

extern const struct client_resource kube_csidrivers, kube_csinodes, kube_csistoragecapacities,
    kube_volumeattachments;

/* The driver of a PersistentVolume, borrowed; NULL: it is of another kind. */
const char *csi_driver_of(const json_t *volume);

/* What such a volume is called in the status of nodes, and the name of its VolumeAttachment to one. The
 * caller's. */
char *csi_unique_name(const json_t *volume);
char *csi_attachment_name(const json_t *volume, const char *node);
bool csi_is_attachment_name(const char *name); /* of any volume and node */
/* The prefix, and the SHA-256 of the text in hexadecimal. The caller's. */
char *csi_digest(const char *prefix, const char *text);

/* A PersistentVolume that has only the driver of a VolumeAttachment, and this handle. The caller's. */
json_t *csi_attached_volume(const json_t *attachment, const char *handle);
/* The same with the handle from a Node's volumesInUse or volumesAttached; NULL: the list lacks the volume. */
json_t *csi_find_attached_volume(const json_t *list, const json_t *attachment);

/* *out: the spec of a CSIDriver, the caller's; NULL for a driver that has none, which is no error. */
int csi_read_wishes(struct client *client, const char *driver, json_t **out, struct err *err);
/* Whether a driver with that spec has its volumes attached. */
bool csi_attaches(const json_t *wishes);

/* Whether a Node has the taint out-of-service, by which a person says that it is off. */
bool csi_node_given_up(const json_t *node);

/* Whether a list of modes or names has this one. */
bool csi_lists(const json_t *list, const char *text);

#endif
