/* Verifies a whole store at a limited rate. See damage.h. */
#include "blockstore/scrub.h"

#include "blockstore/blocklog_segment.h"
#include "blockstore/blockstore_internal.h"
#include "blockstore/lmdb_pages.h"

#include "base/clock.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define PAUSE_MIN_US 10000

void blockstore_pace(struct blockstore *store, size_t bytes)
{
    if (!store->options.check_bytes_per_s)
        return;
    int64_t now_us = clock_mono_us();
    if (store->paced_until_us < now_us - PAUSE_MIN_US)
        store->paced_until_us = now_us;
    store->paced_until_us += (int64_t)(bytes * UINT64_C(1000000) / store->options.check_bytes_per_s);
    if (store->paced_until_us > now_us + PAUSE_MIN_US)
        usleep((useconds_t)(store->paced_until_us - now_us));
}

/* So that the disk is read, and not the page cache. */
static void drop_cached(const struct blockstore *store, uint32_t number)
{
    struct segment segment;
    if (segment_open(&segment, store->dir_fd, number, false, NULL))
        return;
    posix_fadvise(segment.fd, 0, 0, POSIX_FADV_DONTNEED);
    segment_close(&segment);
}

/* The node goes on pruning meanwhile. */
static bool is_pruned(const struct blockstore *store, struct blocklog_pos pos)
{
    uint32_t lowest, highest;
    return !pos.segment || (!segment_range(store->dir_fd, &lowest, &highest, NULL) && pos.segment < lowest);
}

static int scrub_body(struct blockstore *store, uint64_t height, const struct lmdb_block *place,
                      struct err *err)
{
    struct block *block;
    struct err why;
    int rc = lmdb_body_get(store, place->pos, place->hash, &block, &why);
    if (rc)
        return is_pruned(store, place->pos) ? 0
                                            : err_set(err, ERR_GONE, "the block log has lost block %llu: %s",
                                                      (unsigned long long)height, why.message);
    blockstore_pace(store, block->encoded_len);
    block_free(block);
    return 0;
}

/* ERR_NOT_FOUND: it is pruned, or was rolled back. */
static int scrub_header(struct blockstore *store, uint64_t height, struct lmdb_block *place, struct err *err)
{
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int rc = lmdb_block_read(snapshot, height, place, err);
    lmdb_snapshot_end(snapshot);
    blockstore_pace(store, LMDB_BLOCK_SIZE);
    return rc;
}

static int scrub_blocks(struct blockstore *store, struct err *err)
{
    struct lmdb_head head = {0};
    struct lmdb_block place;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int rc = lmdb_head_get(store, snapshot->txn, &head, err), of_log = 0;
    uint64_t height = lmdb_first_header(store, snapshot->txn);
    uint64_t oldest_body = lmdb_oldest_body(store, snapshot->txn, head.height);
    lmdb_snapshot_end(snapshot);
    struct err log_err;
    for (uint32_t segment = 0; !rc && height <= head.height; height++) {
        rc = scrub_header(store, height, &place, err);
        if (!rc && !of_log && height >= oldest_body) {
            if (place.pos.segment != segment)
                drop_cached(store, segment = place.pos.segment);
            of_log = scrub_body(store, height, &place, &log_err);
        }
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    return rc || !of_log ? rc : err_set(err, of_log, "%s", log_err.message);
}

static int scrub_table(struct blockstore *store, MDB_dbi table, struct err *err)
{
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    MDB_cursor *cursor = NULL;
    MDB_val key, value;
    MDB_stat stat = {0};
    size_t entries = 0;
    int rc = mdb_stat(snapshot->txn, table, &stat) ?: mdb_cursor_open(snapshot->txn, table, &cursor);
    while (!rc && !(rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) && entries++ < stat.ms_entries) {
        if (value.mv_size > (stat.ms_overflow_pages + 1) * stat.ms_psize)
            rc = MDB_CORRUPTED;
        blockstore_pace(store, key.mv_size + MIN(value.mv_size, stat.ms_psize));
    }
    if (cursor)
        mdb_cursor_close(cursor);
    lmdb_snapshot_end(snapshot);
    return rc == MDB_NOTFOUND && entries == stat.ms_entries
               ? 0
               : lmdb_error(err, rc ?: MDB_CORRUPTED, "read a table");
}

int blockstore_check_tables(struct blockstore *store, struct err *err)
{
    const struct lmdb_dbs *dbs = &store->dbs;
    const MDB_dbi tables[] = {dbs->meta,     dbs->blocks, dbs->txs,     dbs->undo,     dbs->segments,
                              dbs->rollback, dbs->sides,  dbs->orphans, dbs->abandoned};
    struct blockstore_checked checked;
    int rc = blockstore_check_state(store, &checked, err);
    for (size_t i = 0; !rc && i < sizeof(tables) / sizeof(*tables); i++)
        rc = scrub_table(store, tables[i], err);
    return rc ?: lmdb_check_pages(store, err);
}

int blockstore_scrub(struct blockstore *store, struct err *err)
{
    return blockstore_check_tables(store, err) ?: scrub_blocks(store, err);
}
