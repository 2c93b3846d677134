/*
 * The export of a shared volume, in its annotation STORAGE_SHARE while pods on other nodes use it:
 *
 *     {"node", "path": where the volume was when it began, "address", "port", "pods": {UID: the IP of its
 * node}}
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

#define SHARE_PORT_FIRST 20490
#define SHARE_PORT_LAST 20745
#define SHARE_TABLE "inet katena-share"

struct share_view {
    const json_t *volume, *claim;
    const json_t *pods;    /* of the claim, that have not ended */
    const json_t *nodes;   /* by their names */
    const json_t *volumes; /* all shared ones, for the ports that are taken */
};

/* Whether an export is that of the volume as it is now. If not, its pods' mounts are stale for good. */
bool share_is_current(const json_t *export, const json_t *volume);

/* What the export is to be; NULL: none. */
json_t *share_wanted(const struct share_view *v);

/* Appends a node's nftables table for an array of shared volumes, or nothing if it needs none. */
void share_put_rules(struct buf *out, const json_t *volumes, const char *node);

#endif
