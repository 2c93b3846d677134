/*
 * What a deleted object waits for in the merged state. The side that deleted it saw only its own finalizers,
 * dependents and pods, so its finding that nothing was left may not hold for both sides.
 *
 * For the thread of replayer.c. It reads the open draft, and writes nothing. Arguments are borrowed. For
 * fork_rv see ledger_orphan_fork.
 */
#ifndef KATENA_MERGE_REPLAYER_FINALIZER_H
#define KATENA_MERGE_REPLAYER_FINALIZER_H

#include "merge/replayer_internal.h"

#define FINALIZER_FOREGROUND "foregroundDeletion"
#define FINALIZER_ORPHAN "orphan"

/* Whether a controller removes its finalizer although the merged state may still have what that waits for. */
bool orphan_finalizes_early(struct api_server *server, const struct orphan_part *part);

/* Whether an object has a finalizer that the prevailing branch has added since the fork. */
bool orphan_has_new_finalizer(struct api_server *server, const struct resource_key *key, uint64_t fork_rv);

/* Whether an object waits for something that the prevailing branch has added since the fork: a finalizer,
 * also of a blocking dependent, or a pod that uses it. Then it must not make way for a new object of its
 * name. */
bool orphan_keeps_name(struct api_server *server, const struct resource_key *key, uint64_t fork_rv);

/* Called for an object that subject may wait for. True ends the search. */
typedef bool (*orphan_found_fn)(void *arg, const struct state_object *state, json_t *object,
                                const json_t *subject);
/* Calls fn for the owner's dependents in the chain, as the draft leaves them. Returns whether fn ended it. */
bool orphan_find_dependent(struct api_server *server, const json_t *owner, orphan_found_fn fn, void *arg);

/* The reference of an object to the owner with this UID; NULL: it has none. */
const json_t *orphan_reference_to(const json_t *object, const char *uid);

#endif
