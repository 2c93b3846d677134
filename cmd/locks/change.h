/*
 * A change of a locked object, from the node's proposal to its submission. Nothing that a node or a file says
 * is trusted: the statement that is signed is computed here, from locks that match the objects shown.
 */
#ifndef KATENA_CMD_LOCKS_CHANGE_H
#define KATENA_CMD_LOCKS_CHANGE_H

#include "target.h"

#include "lock/content.h"

#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

/* One version of the object. */
struct change_side {
    json_t *answer;       /* the node's LockedObject */
    const json_t *object; /* in the answer; NULL: the node cannot read it */
    bool locked;
    struct lock lock;
    uint8_t chain_id[TX_ID_SIZE];
};

/* Begins as zeros, and owns its values. */
struct change {
    json_t *target;
    json_t *patch;
    struct change_side before, after; /* the latter only for LOCK_CHANGE */
    struct lock_authorization authorization;
};
void change_free(struct change *change);
#define change_auto __attribute__((cleanup(change_free)))

/* Reads the target, and begins a LOCK_CHANGE that changes nothing. */
int change_begin(struct change *change, struct remote *remote, struct err *err);
/* Asks the node what the patch would store. */
int change_propose(struct change *change, struct remote *remote, struct err *err);
/* Adds the signature of a key (key_file.h), unless it has signed already. */
int change_sign(struct change *change, const char *word, struct err *err);
/* Waits for finality of a new lock or policy, and of an empty change, which revokes pending ones. */
int change_submit(const struct change *change, struct remote *remote, struct err *err);

/* A change that waits for approvals, as a file that only its owner can read. */
int change_save(const struct change *change, const char *path, struct err *err);
int change_load(struct change *change, const char *path, struct err *err);

#endif
