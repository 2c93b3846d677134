/*
 * Replays the records of the block log that are not in LMDB yet: for crash recovery, and in memory for a
 * read-only store. See blockstore.h.
 */
#include "blockstore/blockstore_internal.h"

#include <string.h>

#define TAIL_BLOCKS_MAX 1024 /* there are more only while the writer recovers */

void blockstore_note_head(struct blockstore *store, const struct block_header *header)
{
    store->head_header = *header;
    store->head_height = header->height;
    store->head_time_us = header->time_us;
}

int blockstore_commit_to_lmdb(struct blockstore *store, const struct block *block,
                              const struct log_place *place, const struct state_update *update,
                              bool tentative, struct err *err)
{
    pthread_mutex_lock(&store->commit_lock);
    int rc = lmdb_commit(store, block, place, update, tentative, err);
    uint64_t final = store->head.final;
    pthread_mutex_unlock(&store->commit_lock);
    if (rc < 0)
        return rc;
    blockstore_note_head(store, &block->header);
    if (final > store->final_height)
        store->final_height = final;
    return 0;
}

int blockstore_rewind_in_lmdb(struct blockstore *store, uint64_t height, const struct log_place *place,
                              struct err *err)
{
    pthread_mutex_lock(&store->commit_lock);
    int rc = lmdb_rewind(store, height, place, err);
    pthread_mutex_unlock(&store->commit_lock);
    return rc;
}

static int replay_genesis(struct blockstore *store, const struct block *block, const struct log_place *place,
                          struct err *err)
{
    struct lthash empty;
    lthash_init(&empty);
    struct state_update update = {.head_rv = block_head_rv(&block->header), .hash = &empty};
    memcpy(update.block_hash, block->header.hash, HASH_SIZE);
    return blockstore_commit_to_lmdb(store, block, place, &update, false, err);
}

/* What a block does to the state of `head`, which the snapshot shows. Checks the state hash. */
static int apply(struct late_block **out, struct state_snapshot *snapshot, const struct blockstore_head *head,
                 const struct block *block, bool tentative, struct err *err)
{
    if (block->header.height != head->header.height + 1 ||
        memcmp(block->header.parent, head->header.hash, HASH_SIZE) != 0)
        return err_set(err, ERR_CORRUPT, "block %llu in the log does not follow block %llu",
                       (unsigned long long)block->header.height, (unsigned long long)head->header.height);
    struct state_view *view = state_view_new(blockstore_ops(), snapshot, &head->state_hash);
    int rc = state_view_apply_block(view, block, err);
    if (!rc) {
        struct state_update update;
        state_view_update(view, &block->header, &update);
        *out = late_block_new(&block->header, &head->header, &update, tentative);
    }
    state_view_free(view);
    return rc;
}

/* One record of a recovery. */
struct replayed {
    struct log_record record;
    struct log_place place;
    bool batched; /* otherwise the batch is empty, and it goes into LMDB at once */
};

static int replay_on_head(struct blockstore *store, const struct block *block,
                          const struct blockstore_head *head, const struct replayed *r, struct err *err)
{
    struct late_block *late = NULL;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int rc = apply(&late, snapshot, head, block, r->record.type == LOG_RECORD_TENTATIVE, err);
    lmdb_snapshot_end(snapshot);
    if (!late)
        return rc;
    late->place = r->place;
    if (r->batched) {
        blockstore_advance(store, block, late);
        return 0;
    }
    rc = blockstore_commit_to_lmdb(store, block, &r->place, &late->update, late->tentative, err);
    late_block_release(late);
    return rc;
}

static int replay_block(struct blockstore *store, const struct replayed *r,
                        const struct blockstore_head *head, struct err *err)
{
    struct block *block;
    int rc = block_decode(&block, r->record.bytes, r->record.len, err);
    if (rc < 0)
        return err_wrap(err, "record %llu of the block log", (unsigned long long)r->place.next_seq - 1);
    if (head)
        rc = replay_on_head(store, block, head, r, err);
    else if (block->header.height)
        rc = err_set(
            err, ERR_CORRUPT,
            "the state store is lost, and the block log begins at block %llu, since earlier ones were "
            "pruned: restore this data directory from a backup, or rejoin the node to the cluster",
            (unsigned long long)block->header.height);
    else
        rc = replay_genesis(store, block, &r->place, err);
    block_free(block);
    return rc;
}

static int replay_rewind(struct blockstore *store, const struct log_record *record,
                         const struct blockstore_head *head, const struct log_place *place, struct err *err)
{
    struct block_header header;
    if (record->height >= head->header.height || record->height < store->head.final)
        return err_set(err, ERR_CORRUPT, "the log goes back from block %llu to block %llu",
                       (unsigned long long)head->header.height, (unsigned long long)record->height);
    int rc = blockstore_header_at(store, record->height, &header, err);
    if (!rc && memcmp(header.hash, record->hash, HASH_SIZE) != 0)
        rc = err_set(err, ERR_CORRUPT, "the log rolls back to a block %llu that differs from the stored one",
                     (unsigned long long)record->height);
    return rc ? rc : blockstore_rewind_in_lmdb(store, record->height, place, err);
}

static int replay_note(struct blockstore *store, const struct log_place *place, struct err *err)
{
    pthread_mutex_lock(&store->commit_lock);
    int rc = lmdb_commit_note(store, place, err);
    pthread_mutex_unlock(&store->commit_lock);
    return rc;
}

static int replay_base(struct blockstore *store, const struct log_record *record,
                       const struct blockstore_head *head, const struct log_place *place, struct err *err)
{
    if (record->height != head->header.height || memcmp(record->hash, head->header.hash, HASH_SIZE) != 0)
        return err_set(err, ERR_CORRUPT, "the log begins after a block %llu that differs from the stored one",
                       (unsigned long long)record->height);
    pthread_mutex_lock(&store->commit_lock);
    int rc = lmdb_commit_base(store, place, err);
    pthread_mutex_unlock(&store->commit_lock);
    return rc;
}

static int replay_orphan(struct blockstore *store, const struct log_record *record,
                         const struct log_place *place, struct err *err)
{
    struct tx *tx;
    int rc = tx_decode(&tx, record->bytes, record->len, err);
    if (rc < 0)
        return err_wrap(err, "record %llu of the block log", (unsigned long long)place->next_seq - 1);
    pthread_mutex_lock(&store->commit_lock);
    rc = lmdb_commit_orphan(store, place, tx->id, err);
    pthread_mutex_unlock(&store->commit_lock);
    tx_free(tx);
    return rc;
}

static struct log_place place_of(const struct blocklog_record *found, const struct log_record *record)
{
    return (struct log_place){.pos = found->pos,
                              .end = blocklog_behind(found->pos, found->len),
                              .next_seq = found->seq + 1,
                              .final = record->final};
}

static int replay_record(struct blockstore *store, const struct replayed *r, struct err *err)
{
    const struct log_record record = r->record;
    const struct log_place place = r->place;
    struct blockstore_head head;
    int rc = blockstore_head(store, &head, err);
    bool first = rc == ERR_NOT_FOUND;
    if (rc && !first)
        return rc;
    bool is_block = record.type == LOG_RECORD_BLOCK || record.type == LOG_RECORD_TENTATIVE;
    if (first && !is_block)
        rc = err_set(
            err, ERR_CORRUPT,
            "the state store is lost, and the block log begins after the snapshot from which the store was "
            "created: restore this data directory from a backup, or rejoin the node to the cluster");
    else if (!first && record.final > head.header.height)
        rc = err_set(err, ERR_CORRUPT,
                     "record %llu of the block log marks block %llu as final, but that block is missing",
                     (unsigned long long)place.next_seq - 1, (unsigned long long)record.final);
    else if (is_block)
        rc = replay_block(store, r, first ? NULL : &head, err);
    else if (record.type == LOG_RECORD_REWIND)
        rc = replay_rewind(store, &record, &head, &place, err);
    else if (record.type == LOG_RECORD_ORPHAN)
        rc = replay_orphan(store, &record, &place, err);
    else if (record.type == LOG_RECORD_BASE)
        rc = replay_base(store, &record, &head, &place, err);
    else if (r->batched)
        lmdb_batch_add_record(store, &place);
    else
        rc = replay_note(store, &place, err);
    return rc;
}

static void raise_final(struct blockstore *store, uint64_t final)
{
    if (final > store->final_height)
        store->final_height = final;
}

int blockstore_replay(void *arg, const struct blocklog_record *found, struct err *err)
{
    struct blockstore *store = arg;
    struct replayed r;
    buf_auto struct buf other = BUF_INIT;
    int rc = log_record_load(&r.record, store->log, found, &other, err);
    if (rc < 0)
        return rc;
    r.place = place_of(found, &r.record);
    r.batched = lmdb_batch_takes(store, r.record.type, found->pos);
    rc = r.batched ? lmdb_batch_make_room(store, true, err) : lmdb_batch_settle(store, err);
    if (!rc)
        rc = replay_record(store, &r, err);
    if (rc)
        return rc;
    raise_final(store, r.record.final);
    maintenance_note_commit(store, r.batched ? 0 : found->len);
    return 0;
}

/* ---- the tail of the log, for a read-only store ---- */

/* Adds a record to what the snapshot shows. 1: the tail may go on; 0: it ends here; or an error. */
static int tail_add(struct state_snapshot *snapshot, const struct blocklog_record *found, struct err *err)
{
    struct log_record record;
    struct blockstore_head head;
    struct block *block;
    struct late_block *late = NULL;
    buf_auto struct buf other = BUF_INIT;
    int rc = log_record_load(&record, snapshot->store->log, found, &other, err)
                 ?: lmdb_snapshot_head(snapshot, &head, err);
    if (rc)
        return rc;
    raise_final(snapshot->store, record.final);
    if (record.type != LOG_RECORD_BLOCK && record.type != LOG_RECORD_TENTATIVE)
        return record.type == LOG_RECORD_NOTE; /* no other type waits in a batch */
    rc = block_decode(&block, record.bytes, record.len, err);
    if (rc)
        return rc;
    rc = apply(&late, snapshot, &head, block, record.type == LOG_RECORD_TENTATIVE, err);
    block_free(block);
    if (!late)
        return rc;
    late->place = place_of(found, &record);
    if (!late->tentative)
        raise_final(snapshot->store, late->header.height);
    struct overlay *before = snapshot->overlay;
    snapshot->overlay = overlay_with(before, late);
    overlay_release(before);
    late_block_release(late);
    return snapshot->overlay->block_count < TAIL_BLOCKS_MAX;
}

/* A batch never spans segments. The first record that cannot be read is the end: it may be half written. */
void blockstore_read_tail(struct blockstore *store)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct blocklog_record found;
    struct lmdb_head head;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    if (!lmdb_head_get(store, snapshot->txn, &head, NULL)) {
        while (!blocklog_read(store->log, head.end, &found, &bytes, NULL) && found.seq == head.next_seq++ &&
               (store->tail_rc = tail_add(snapshot, &found, &store->tail_err)) > 0)
            head.end = blocklog_behind(found.pos, found.len);
    }
    store->overlay = overlay_retain(snapshot->overlay);
    if (store->overlay)
        blockstore_note_head(store, &overlay_newest(store->overlay)->header);
    lmdb_snapshot_end(snapshot);
}
