/*
 * The export of a shared volume, in its annotation STORAGE_SHARE while pods on other nodes use it:
 *
 *     {"node", "path": where the volume was when it began, "address", "port", "pods": {UID: its node's IP}}
 *
 * With "stopped", it is not served, because the volume is to move.
 *
 * Pure; what is returned is the caller's.
 */
#ifndef KATENA_SHARE_SHARE_PLAN_H
#define KATENA_SHARE_SHARE_PLAN_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>

struct share_view {
    const json_t *volume, *claim;
    const json_t *pods;    /* of the claim, that have not ended */
    const json_t *nodes;   /* by their names */
    const json_t *volumes; /* all shared ones, for the ports that are taken */
};

/* Whether an export is that of the volume as it is now. If not, its pods' mounts are stale for good. */
bool share_is_current(const json_t *export, const json_t *volume);

/* What the export is to be; NULL: none. *lacks_port: none, because its node's ports are all taken. */
json_t *share_wanted(const struct share_view *v, bool *lacks_port);

/* Whether the server of a mount (volume/drivers/nfs_volume.h) serves its pod, or may do so again. volume is
 * NULL if there is none. */
bool share_serves_mount(const json_t *volume, const json_t *mount);
/* Whether the requests of one of this node's mounts may be aborted. That hits all mounts of its server, so
 * each of them has to be of a pod that is stopping, and must not have the member "served". */
bool share_may_abort(const json_t *mounts, const json_t *mount);

/* Appends the contents of a node's nftables table for an array of shared volumes, or nothing if it exports
 * none. The clients' nodes keep their pods out (proxy/ruleset.c). */
void share_put_rules(struct buf *out, const json_t *volumes, const char *node);

#endif
