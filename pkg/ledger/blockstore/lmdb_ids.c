/*
 * Flushes the ids of recent.h to LMDB's index. LMDB copies each page that a transaction changes into memory
 * that it never frees, and nearly every id is on a page of its own. So they are written in a sweep over
 * several commits, each of which takes the ids with a common prefix.
 *
 * An interrupted sweep leaves ids in the index above `indexed`. They are correct, and are written again.
 */
#include "blockstore/blockstore_internal.h"

#include "base/log.h"
#include "base/mem.h"

#define SWEEP_STEP (RECENT_FIRST_BYTES / 8)
#define WORTH_A_COMMIT 128 /* fewer are read from their blocks in no time */

/* Goes on with a sweep up to the ids whose first byte is `end`. */
static int sweep_to(struct blockstore *store, MDB_txn *txn, struct id_sweep *sweep, unsigned end)
{
    size_t count;
    mem_auto struct recent_entry *entries = recent_sorted(store->recent, sweep->next, end, &count);
    int rc = 0;
    for (size_t i = 0; !rc && i < count; i++)
        if (entries[i].height <= sweep->height)
            rc = lmdb_put_id(store, txn, entries[i].id, entries[i].height, entries[i].index);
    sweep->next = end;
    return rc || end < RECENT_FIRST_BYTES ? rc : lmdb_put_number(store, txn, "indexed", sweep->height);
}

int lmdb_ids_put(struct blockstore *store, MDB_txn *txn, const struct block_header *newest,
                 struct id_sweep *out)
{
    size_t count = recent_count(store->recent);
    bool prunable = recent_is_older(store->recent, newest->time_us - (int64_t)store->options.retention_us);
    *out = store->sweep;
    if (!prunable && !out->next && count < RECENT_MAX)
        return 0;
    if (prunable || !out->next)
        *out = (struct id_sweep){.height = newest->height - 1, .rest_us = newest->time_us};
    bool at_once = prunable || count >= 2 * RECENT_MAX;
    return sweep_to(store, txn, out, at_once ? RECENT_FIRST_BYTES : out->next + SWEEP_STEP);
}

void lmdb_ids_committed(struct blockstore *store, const struct id_sweep *sweep)
{
    bool ended = sweep->next == RECENT_FIRST_BYTES;
    if (ended)
        recent_forget(store->recent, sweep->height, sweep->rest_us);
    store->sweep = ended ? (struct id_sweep){0} : *sweep;
}

void lmdb_ids_leave(struct blockstore *store)
{
    MDB_txn *txn;
    struct id_sweep sweep = {.height = store->head.height};
    if (store->ahead || store->lost || recent_count(store->recent) < WORTH_A_COMMIT)
        return;
    int rc = mdb_txn_begin(store->env, NULL, 0, &txn);
    if (!rc && (rc = sweep_to(store, txn, &sweep, RECENT_FIRST_BYTES)) != 0)
        mdb_txn_abort(txn);
    else if (!rc)
        rc = mdb_txn_commit(txn);
    if (rc)
        log_warn("blockstore", "the next start reads the newest blocks again: %s", mdb_strerror(rc));
    store->dirty = true;
}
