/*
 * Decides whether deleting a claim may delete the data of a volume that this node has mounted. Pure.
 *
 * The node keeps a record of the volume from its first pod until it has reached all members after its last
 * pod. A deletion that appears during a merge comes from a client that could not know of that use, so the
 * volume is retained. A deletion that appears at any other time was made on this side.
 *
 * A record is {"volume": the PersistentVolume as it was, "namespaceUID", "state"}.
 */
#ifndef KATENA_REPLICATION_MOUNT_GUARD_PLAN_H
#define KATENA_REPLICATION_MOUNT_GUARD_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* Stored in records. */
enum mount_guard_state {
    GUARD_INTACT = 0,
    GUARD_RELEASED = 1, /* deleted on this side */
    GUARD_SUSPECT = 2,  /* deleted by a merge, or about to be: nothing removes the data */
};

struct mount_guard_view {
    enum mount_guard_state state;
    const json_t *recorded;       /* the volume of the record */
    const json_t *volume, *claim; /* of those names, now; NULL: there is none */
    bool namespace_goes; /* the claim's namespace is being deleted, which may wait long for the pods */
    bool cascades;       /* the claim's owner goes, or its StatefulSet has no use for it */
    bool after_merge;    /* this is the first look since a merge may have taken place */
};

/* Whether the claim is still the recorded volume's. */
bool mount_guard_claim_is_intact(const struct mount_guard_view *v);
/* Whether the volume has lost its claim, or its object. */
bool mount_guard_is_lost(const struct mount_guard_view *v);
enum mount_guard_state mount_guard_decide(const struct mount_guard_view *v);

/* Whether a StatefulSet will delete the claim because it was scaled down. */
bool mount_guard_is_scaled_away(const json_t *claim, const json_t *set);

/* What a record keeps of a volume: enough to create it again. The caller's. */
json_t *mount_guard_copy_of(const json_t *volume);

#endif
