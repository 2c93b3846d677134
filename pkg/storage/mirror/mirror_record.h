/*
 * The record of a mirrored volume, in the annotation STORAGE_MIRROR of its PersistentVolume. Pure; what is
 * returned is the caller's unless it is const.
 *
 * The replicas change these members (fencing_plan.h):
 *
 *     "id"         names the files of the replicas; absent until the first one exists
 *     "epoch"      rises with each change of the next two
 *     "primary"    a node
 *     "inSync"     the secondary has every acknowledged write
 *     "former"     the previous primary, and "time": when it was replaced
 *     "stale"      it was replaced by a replica that was not in sync (`katena volume promote`)
 *     "replicas"   {NODE: {"key", "address", "port": how to reach it, "token": of its last proposal, "state",
 *                  "problem", "unable": it cannot have a replica, "retained": the path of a diverged image,
 *                  "busy": it is synced and is to move, but cannot be unmounted, "size": of its device, if
 *                  that is larger than "storage" needs, "hung": see mirror_stalls.c}}
 *
 * A replica's entry also tells whether it has been compared with the other (mirror_verify.c):
 *
 *     "attachment"          random for each time that it is attached anew; "" until the second time.
 *                           Releases that cannot verify lack it
 *     "verified"            the attachments of both when it last found them equal
 *     "verifiedAt"          when that was, in Unix time
 *     "unverifiedTakeover"  it has taken over before that: its fingerprint (replica.h), or ""
 *
 * and the servers these (pairing_plan.h):
 *
 *     "secondary"  a node, and "pair": rises whenever that is assigned or removed
 *     "replaced"   a former secondary that was in sync; it keeps its replica until another one is
 *     "started"    pods may have the volume: it has been in sync, or no secondary was found
 *     "storage"    the size that the claim requests; "withdrawn": the largest one that was lowered again
 *     "target"     the secondary, if the volume is to move there; "forced": without the primary's consent
 *     "refused"    {NODE: why it could not be the secondary}
 */
#ifndef KATENA_MIRROR_MIRROR_RECORD_H
#define KATENA_MIRROR_MIRROR_RECORD_H

#include "base/err.h"
#include "mirror/fencing_plan.h"

#include <jansson.h>

/* The "state" of a primary. */
#define MIRROR_WAITING "Waiting" /* it cannot write */
#define MIRROR_ALONE "Alone"
#define MIRROR_RESYNCING "Resyncing"
#define MIRROR_REPLICATING "Replicating"
/* Of a secondary. */
#define MIRROR_CONSISTENT "Consistent"
#define MIRROR_INCONSISTENT "Inconsistent" /* also of a primary that waits for a resync */

/* An empty one if the annotation is absent or damaged. */
json_t *mirror_record_of(const json_t *volume);
void mirror_record_set(json_t *volume, const json_t *record);

bool mirror_is_primary(const json_t *record, const char *node);
bool mirror_is_member(const json_t *record, const char *node);
bool mirror_is_replaced(const json_t *record, const char *node);
/* The other member; "": there is none. */
const char *mirror_peer_of(const json_t *record, const char *node);
bool mirror_has_state(const json_t *record, const char *node, const char *state);
/* Whether the primary has reported that it writes. */
bool mirror_primary_writes(const json_t *record);
/* Whether a replica has been found equal to the other since it got that attachment, which may be NULL. */
bool mirror_is_verified(const json_t *record, const char *attachment);
/* Whether the secondary has not been, and can be. */
bool mirror_awaits_verification(const json_t *record);
/* Whether the volume is mirrored, and on that node or its record names it. */
bool mirror_involves(const json_t *volume, const char *node);

/* The size of a replica's image, in bytes. DRBD may have grown for a request that was withdrawn. It never
 * shrinks, and refuses a smaller peer. */
uint64_t mirror_image_size(const json_t *record);

/* For a volume whose only replica the node has just made. */
json_t *mirror_record_first(const json_t *volume, const char *node, const char *id);
/* Whether the primary has not written since its takeover, and the former one reports its replica. */
bool mirror_may_return(const json_t *record);
/* Applies one of the FENCING_PROPOSE steps. False: the node may not propose that. time: as in RFC 3339. */
bool mirror_record_apply(json_t *record, enum fencing_step change, const char *node, const char *time);
/* Begins a new pair, which is not in sync. node NULL: there is no secondary. */
void mirror_record_set_secondary(json_t *record, const char *node);
/* Exchanges primary and secondary. */
void mirror_record_switch(json_t *record, const char *time);

/* Checks an agent's update of a mirrored volume, except for which finalizers it adds. ERR_FORBIDDEN, with a
 * text that continues "the agent is not allowed to". */
int mirror_check_update(const json_t *volume, const json_t *old, const char *agent, struct err *err);

#endif
