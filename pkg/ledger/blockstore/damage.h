/*
 * Damage to a store's files. Every object and header is verified against its hash when it is read, and a
 * scrub verifies what nobody reads (docs/internals/datastore.md#corruption).
 */
#ifndef KATENA_BLOCKSTORE_DAMAGE_H
#define KATENA_BLOCKSTORE_DAMAGE_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

/* A file that the owner of a store creates in its directory before it replaces the store. The ledger removes
 * it when it has recovered (consensus/recovery.h). */
#define BLOCKSTORE_RECOVERING "recovering"

struct blockstore;
struct state_snapshot;

struct blockstore_damage {
    /* Called by the thread that has read it, with any of its locks held; may be NULL. An iterator has no way
     * to fail, and skips a damaged object. So for damage in the state it should not return, unless that is
     * `known`. */
    void (*found)(void *arg, const char *what, bool in_state);
    void *arg;
    bool known; /* the state has damage that could not be repaired */
    /* Called by blockstore_open for damage that it tries to repair by itself; may be NULL. */
    void (*found_opening)(void *arg, const char *what);
};

/* ERR_IO, with its name, if an iterator over the keys with that prefix would skip an object. It reads nothing
 * until the store is known to be damaged. Any thread. */
int blockstore_verify_range(struct state_snapshot *snapshot, const void *prefix, size_t len, struct err *err);

/* blockstore_check_state, then the headers and the bodies of all blocks. For a read-only store.
 * ERR_CORRUPT: data.mdb is damaged. ERR_GONE: only the block log is. */
int blockstore_scrub(struct blockstore *store, struct err *err);

/* Whether a write has failed in a way that only opening the store again can recover from. Any thread. */
bool blockstore_has_failed(struct blockstore *store);

#endif
