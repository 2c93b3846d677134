/*
 * Keeps cause and effect together. A controller writes because of the state of another object: a namespace is
 * terminating, an owner is gone, a spec asks for fewer pods. Such a write is replayed only if the merged
 * state has that cause too (docs/internals/replay.md). If the cause arrives later after all, the controller
 * repeats its work.
 *
 * For the thread of replayer.c. It reads the open draft, and writes nothing. Arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_CAUSE_H
#define KATENA_MERGE_REPLAYER_CAUSE_H

#include "merge/replayer_branch.h"

struct cause_search {
    struct api_server *server;
    struct branch *branch;
    uint64_t fork_rv; /* see ledger_orphan_fork */
    /* Called for each object in which a cause was looked for, with whether it has one. May be NULL. */
    void (*visit)(void *arg, const struct resource_key *key, bool found);
    void *arg;
};

/* Whether a transaction is the effect of something that the merged state lacks. */
bool orphan_lacks_cause(const struct cause_search *search, const struct tx *tx);

static inline void cause_visit(const struct cause_search *search, const struct resource_key *key, bool found)
{
    if (search->visit)
        search->visit(search->arg, key, found);
}

/* The same question for the effects of a spec, of labels and of taints (replayer_cause_spec.c). object: the
 * newest version that the part has. */
bool cause_spec_is_lost(const struct cause_search *search, const struct orphan_part *part,
                        const json_t *object);

#endif
