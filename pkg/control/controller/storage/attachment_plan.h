/* To which nodes a PersistentVolume of a CSI driver is to be attached, and from which detached. Pure. */
#ifndef KATENA_CONTROLLER_ATTACHMENT_PLAN_H
#define KATENA_CONTROLLER_ATTACHMENT_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* Whether a pod, of the namespace of the volume's claim, needs the volume on its node. */
bool attachment_wanted_by(const json_t *volume, const json_t *pod);

/* Whether the volume may be attached to several nodes at a time. */
bool attachment_may_share(const json_t *volume);

/* Whether a volume that no pod needs on a node may be taken from it. node NULL: it is gone; down: it cannot
 * be reached, so what it said last may be outdated. */
bool attachment_may_detach(const json_t *volume, const json_t *node, bool down);

/* Stands in for the PersistentVolume of an attachment when that is gone, the caller's; NULL: the attachment
 * is not one of ours. It has the handle only if the node, which may be NULL, lists the volume. */
json_t *attachment_lost_volume(const json_t *attachment, const json_t *node);

/* status.volumesAttached of a node with the volume, or without; the caller's. */
json_t *attachment_list(const json_t *node, const json_t *volume, bool attached);

#endif
