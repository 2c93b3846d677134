/*
 * Pruning (compaction) of LMDB: for blocks whose bodies are pruned, deletes their headers, oldest first, and
 * then their ids in a sweep over the index, except for those on a trail (retained_ids.h). The maintenance
 * thread does this in steps, each a small transaction between two commits.
 *
 * None of this is in the log. After each step the store has the layout of one that was imported from a
 * snapshot, which every earlier release can read. Steps that a crash reverts or interrupts are repeated.
 */
#include "blockstore/blockstore_internal.h"
#include "blockstore/bytes.h"
#include "blockstore/retained_ids.h"
#include "blockstore/snapshot.h"

#include "base/log.h"
#include "base/mem.h"

#include <string.h>

/* So that a step changes some fifty pages. */
#define STEP_HEADERS 512
#define STEP_IDS 2048
#define STEP_OTHERS 128
#define SHARE 4          /* a sweep rewrites the whole index, so it waits for a quarter of what stays */
#define SEGMENTS_BACK 16 /* a loss of power may bring back segments that were just removed */

/* ---- how far ---- */

/* The oldest header that has to stay; 0: all. */
static uint64_t first_needed(struct blockstore *store, MDB_txn *txn, const struct lmdb_head *head)
{
    struct block_header final;
    uint64_t named, body = lmdb_oldest_body(store, txn, head->height);
    if (head->final <= BLOCKSTORE_HEADERS_KEPT || blockstore_header_at(store, head->final, &final, NULL) ||
        blockstore_height_at_time(store, final.time_us - SNAPSHOT_IDS_US, &named, NULL))
        return 0;
    /* Who walks back over the bodies, or over the blocks whose ids a snapshot names, ends at the one before.
     */
    uint64_t first = body < named ? body : named, deep = head->final - BLOCKSTORE_HEADERS_KEPT;
    return first > deep ? deep : first - (first > 0);
}

void lmdb_forget_plan(struct blockstore *store)
{
    struct lmdb_head head;
    if (store->forgetting.stage != FORGET_NOTHING)
        return;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    if (!lmdb_head_get(store, snapshot->txn, &head, NULL)) {
        uint64_t first = lmdb_first_header(store, snapshot->txn);
        uint64_t needed = first_needed(store, snapshot->txn, &head);
        bool due = needed > first && needed - first >= (head.final - needed) / SHARE;
        bool broken_off = lmdb_number_get(store, snapshot->txn, "unswept");
        store->forgetting =
            (struct forgetting){.stage = due || broken_off ? FORGET_HEADERS : FORGET_OTHERS, .first = needed};
    }
    lmdb_snapshot_end(snapshot);
}

/* ---- the steps; they return codes of LMDB ---- */

struct step {
    struct blockstore *store;
    MDB_txn *txn;
    struct forgetting next; /* holds once txn is committed */
    bool changed;
    struct retained_ids trails;
};

static int trails_get(struct step *step)
{
    MDB_val key = lmdb_val("trails", 6), value;
    int rc = mdb_get(step->txn, step->store->dbs.meta, &key, &value);
    if (rc)
        return rc == MDB_NOTFOUND ? 0 : rc;
    return retained_ids_decode(&step->trails, value.mv_data, value.mv_size) ? 0 : MDB_CORRUPTED;
}

static int trails_put(struct step *step)
{
    buf_auto struct buf bytes = BUF_INIT;
    retained_ids_encode(&bytes, &step->trails);
    MDB_val key = lmdb_val("trails", 6), value = lmdb_val(buf_str(&bytes), bytes.len);
    return mdb_put(step->txn, step->store->dbs.meta, &key, &value, 0);
}

/* Who was removed does not come back. */
static void replication_members(struct step *step)
{
    struct blockstore *store = step->store;
    buf_auto struct buf keys = BUF_INIT;
    if (!store->options.members)
        return;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    store->options.members(snapshot, &keys);
    lmdb_snapshot_end(snapshot);
    retained_ids_keep(&step->trails, (const uint8_t *)keys.data, keys.len / TX_KEY_SIZE);
}

static int forget_header(struct step *step, uint64_t height)
{
    struct lmdb_block block;
    struct block_header header;
    uint8_t height_be[8];
    if (lmdb_block_get(step->store, step->txn, height, &block, NULL) ||
        block_header_decode(&header, block.header, sizeof(block.header), NULL))
        return MDB_CORRUPTED;
    retained_ids_pass(&step->trails, &header);
    bytes_put64_be(height_be, height);
    MDB_val key = lmdb_val(height_be, 8);
    return mdb_del(step->txn, step->store->dbs.blocks, &key, NULL);
}

static int forget_headers(struct step *step)
{
    struct blockstore *store = step->store;
    uint64_t first = lmdb_first_header(store, step->txn);
    int rc = trails_get(step);
    for (int i = 0; !rc && i < STEP_HEADERS && first < step->next.first; i++)
        rc = forget_header(step, first++);
    if (!rc && first >= step->next.first) {
        replication_members(step);
        step->next.stage = FORGET_IDS;
    }
    step->changed = true;
    if (!rc)
        rc = lmdb_put_base(store, step->txn, store->base_height, store->base_time_us, first);
    if (!rc)
        rc = lmdb_put_number(store, step->txn, "unswept", 1);
    return rc ? rc : trails_put(step);
}

/* Those that go of the next STEP_IDS ids. MDB_NOTFOUND: they were the last. */
static int find_old_ids(struct step *step, struct buf *ids)
{
    MDB_cursor *cursor;
    MDB_val key = lmdb_val(step->next.id, HASH_SIZE), value;
    uint64_t first = lmdb_first_header(step->store, step->txn);
    int rc = mdb_cursor_open(step->txn, step->store->dbs.txs, &cursor);
    if (rc)
        return rc;
    for (int i = 0; !(rc = mdb_cursor_get(cursor, &key, &value, i ? MDB_NEXT : MDB_SET_RANGE)); i++) {
        if (key.mv_size != HASH_SIZE || value.mv_size != LMDB_ID_SIZE)
            continue;
        if (i >= STEP_IDS) {
            memcpy(step->next.id, key.mv_data, HASH_SIZE);
            break;
        }
        uint64_t height = bytes_get64(value.mv_data);
        if (height < first && !retained_ids_cover(&step->trails, height))
            buf_append(ids, key.mv_data, HASH_SIZE);
    }
    mdb_cursor_close(cursor);
    return rc;
}

static int forget_ids(struct step *step)
{
    buf_auto struct buf ids = BUF_INIT;
    int rc = trails_get(step);
    if (!rc)
        rc = find_old_ids(step, &ids);
    bool ended = rc == MDB_NOTFOUND;
    if (ended) {
        step->next.stage = FORGET_OTHERS;
        rc = lmdb_put_number(step->store, step->txn, "unswept", 0);
    }
    for (size_t at = 0; !rc && at < ids.len; at += HASH_SIZE) {
        MDB_val key = lmdb_val(ids.data + at, HASH_SIZE);
        rc = mdb_del(step->txn, step->store->dbs.txs, &key, NULL);
    }
    step->changed = ended || ids.len;
    return rc;
}

/* Replaced versions, of which commits drop too few after a burst; and where pruned segments began. */
static int forget_others(struct step *step)
{
    struct blockstore *store = step->store;
    uint32_t oldest = blocklog_oldest(store->log);
    size_t room = STEP_OTHERS;
    int rc = lmdb_drop_below(step->txn, store->dbs.segments,
                             oldest > SEGMENTS_BACK ? oldest - SEGMENTS_BACK : 0, &room);
    if (!rc)
        rc = lmdb_trim_undo(store, step->txn, &room);
    step->changed = room < STEP_OTHERS;
    if (room)
        step->next.stage = FORGET_NOTHING;
    return rc;
}

/* Under commit_lock. */
static int commit_step(struct step *step, struct err *err)
{
    static int (*const stages[])(struct step *) = {
        [FORGET_HEADERS] = forget_headers, [FORGET_IDS] = forget_ids, [FORGET_OTHERS] = forget_others};
    int rc = maintenance_check(step->store, err);
    if (rc || (rc = lmdb_writable(step->store, err)))
        return rc;
    rc = mdb_txn_begin(step->store->env, NULL, 0, &step->txn);
    if (!rc && (rc = stages[step->next.stage](step)) != 0)
        mdb_txn_abort(step->txn);
    else if (!rc)
        rc = mdb_txn_commit(step->txn);
    return rc ? lmdb_error(err, rc, "prune old blocks") : 0;
}

int lmdb_forget_step(struct blockstore *store, struct err *err)
{
    mem_auto struct step *step = mem_zalloc(sizeof(*step));
    step->store = store;
    step->next = store->forgetting;
    pthread_mutex_lock(&store->commit_lock);
    int rc = commit_step(step, err);
    pthread_mutex_unlock(&store->commit_lock);
    if (rc) {
        store->forgetting.stage = FORGET_NOTHING;
        return rc;
    }
    if (store->forgetting.stage == FORGET_IDS && step->next.stage != FORGET_IDS)
        log_info("blockstore", "pruned the headers and ids of old blocks");
    store->forgetting = step->next;
    if (step->changed)
        maintenance_note_commit(store, 0);
    return 0;
}
