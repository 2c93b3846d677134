/*
 * An index of the abandoned branch, for the questions that one transaction cannot answer: which spec a
 * controller acted on, what else made it act, and which clients reacted to a write. It is built from the
 * rolled-back transactions before any is replayed, holds no content of objects, and grows by at most a few
 * entries for each output.
 *
 * For the thread of replayer.c. Arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_BRANCH_H
#define KATENA_MERGE_REPLAYER_BRANCH_H

#include "merge/replayer_internal.h"

struct branch;
struct triggers;

struct branch *branch_new(void);
void branch_clear(struct branch *branch);
void branch_free(struct branch *branch);
/* In the order of their numbers. One that it already has is ignored. */
void branch_add(struct branch *branch, struct api_server *server, uint64_t number, const struct tx *tx);

/* A kind whose built-in controller turns a spec into dependents. */
struct branch_workload {
    const char *account, *kind, *group, *resource;
    bool runs_once; /* its dependents record which work is done */
};

/* The kind whose controller wrote a transaction; NULL: none. */
const struct branch_workload *branch_workload_of(const struct tx *tx);

enum branch_spec {
    BRANCH_SPEC_UNCHANGED, /* by the branch; or the object is gone */
    BRANCH_SPEC_KEPT,
    BRANCH_SPEC_LOST
};

/* What the merge has made of the changes of an object's spec that were accepted before time_us, as of the
 * open draft. Unless it is unchanged, id is set to the last of these changes. A user's deletion is one. The
 * spec of a node is its labels and taints here, and that of a pod its labels and owners. That of a workload
 * includes its annotations for scale to zero. */
enum branch_spec branch_spec_at(struct branch *branch, struct api_server *server,
                                const struct resource_key *key, int64_t time_us, uint8_t id[TX_ID_SIZE]);

/* The last of those changes alone; false: there is none. The spec of a role is its rules. */
bool branch_last_write(struct branch *branch, const struct resource_key *key, int64_t time_us,
                       uint8_t id[TX_ID_SIZE]);

/* Borrowed until the branch is cleared; NULL: it has none. */
const struct triggers *branch_triggers(const struct branch *branch);

/* A note for the part's Conflict, the caller's, that names other clients that seem to have acted on it.
 * NULL: there are none, or branch is NULL. */
char *branch_reactions(const struct branch *branch, const struct orphan_part *part);

#endif
