/* The write path: blocks, rewinds and records go to the log, and then into LMDB. See blockstore.h. */
#include "blockstore/blockstore_internal.h"

#include "base/log.h"
#include "blockstore/bytes.h"
#include "blockstore/release_guard.h"

#include <assert.h>
#include <string.h>

/* A record of the log, but for `final`. */
struct draft {
    enum log_record_type type;
    uint8_t numbers[8]; /* the offset and the length of the staged types */
    size_t numbers_len;
    struct iovec parts[2];
};

static struct draft draft_of(enum log_record_type type, const void *bytes, size_t len)
{
    return (struct draft){.type = type, .parts = {{.iov_base = (void *)bytes, .iov_len = len}}};
}

/* Begins with a record in the log, which is made durable before the LMDB transaction ends that does what it
 * says (lmdb_finish). `final` stands before the bytes of all but blocks that are final at once. */
static int begin(struct blockstore *store, struct draft draft, struct log_place *place, struct err *err)
{
    assert(!store->options.read_only);
    uint8_t prefix[LOG_FINAL_SIZE + sizeof(draft.numbers)];
    enum log_record_type type = log_record_meaning(draft.type);
    size_t prefix_len = type == LOG_RECORD_BLOCK ? 0 : LOG_FINAL_SIZE + draft.numbers_len;
    const struct iovec parts[] = {
        {.iov_base = prefix, .iov_len = prefix_len}, draft.parts[0], draft.parts[1]};
    bool may_wait = type == LOG_RECORD_BLOCK || type == LOG_RECORD_TENTATIVE || type == LOG_RECORD_NOTE;
    int rc = maintenance_check(store, err);
    if (!rc)
        rc = may_wait ? lmdb_batch_make_room(store, false, err) : lmdb_batch_settle(store, err);
    if (rc < 0)
        return rc;
    *place = (struct log_place){.final = store->final_height, .pending = true};
    bytes_put64(prefix, place->final);
    memcpy(prefix + LOG_FINAL_SIZE, draft.numbers, draft.numbers_len);
    rc = blocklog_begin(store->log, (uint8_t)draft.type, parts, 3, &place->pos, err);
    place->end = blocklog_behind(place->pos, prefix_len + parts[1].iov_len + parts[2].iov_len);
    place->next_seq = blocklog_next_seq(store->log) + 1;
    return rc;
}

/* The offset by which a next record, with len other bytes, can refer to a staged block; 0: it cannot. */
static uint32_t staged_offset(const struct blockstore *store, const void *block, size_t len)
{
    bool is_near = blocklog_stays_beside(store->log, store->staged.pos, LOG_FINAL_SIZE + 8 + len);
    return is_near && !memcmp(store->staged.header, block, BLOCK_HEADER_SIZE) ? store->staged.pos.offset : 0;
}

bool blockstore_is_synced(const struct blockstore *store, const struct log_place *place)
{
    struct blocklog_pos end = blocklog_end(store->log);
    return blocklog_next_seq(store->log) == place->next_seq && end.segment == place->end.segment &&
           end.offset == place->end.offset;
}

/* Takes the record back when LMDB did not take what it says. */
static int settle(struct blockstore *store, int rc, size_t len)
{
    struct err err;
    if (!rc) {
        maintenance_note_commit(store, len);
        return 0;
    }
    if (blocklog_undo(store->log, &err) < 0)
        log_error("blockstore", "%s", err.message);
    if (store->ahead)
        maintenance_note_failure(store);
    return rc;
}

/* Writes the consensus manager's record anew when it stands far behind: pruning stops in front of it. */
static void renew_record(struct blockstore *store)
{
    buf_auto struct buf record = BUF_INIT, block = BUF_INIT;
    struct err err;
    pthread_mutex_lock(&store->commit_lock);
    uint32_t segment = store->head.note.segment, newest = store->head.newest.segment;
    pthread_mutex_unlock(&store->commit_lock);
    if (!segment || segment + 2 > newest)
        return;
    if (blockstore_get_staged(store, &record, &block, &err) < 0 ||
        blockstore_put_staged(store, buf_str(&record), record.len, &block, &err) < 0)
        log_warn("blockstore", "%s", err.message);
}

void blockstore_advance(struct blockstore *store, const struct block *block, struct late_block *late)
{
    if (!late->tentative)
        store->final_height = block->header.height;
    /* Before the rest, so that whoever sees the block finds its transactions. */
    recent_add(store->recent, block, late->tentative);
    lmdb_batch_add(store, late);
    blockstore_note_head(store, &block->header);
}

/* With its update in the overlay, and later in LMDB. */
static int commit_late(struct blockstore *store, const struct block *block, const struct log_place *place,
                       const struct state_update *update, bool tentative, struct err *err)
{
    struct late_block *late = late_block_new(&block->header, &store->head_header, update, tentative);
    late->place = *place;
    int rc = blocklog_finish(store->log, err);
    if (rc < 0) {
        late_block_release(late);
        return settle(store, rc, block->encoded_len);
    }
    assert(blockstore_is_synced(store, place));
    blockstore_advance(store, block, late);
    maintenance_note_commit(store, 0);
    return 0;
}

static int commit_at_once(struct blockstore *store, const struct block *block, const struct log_place *place,
                          const struct state_update *update, bool tentative, struct err *err)
{
    int rc = settle(store, blockstore_commit_to_lmdb(store, block, place, update, tentative, err),
                    block->encoded_len);
    if (!rc)
        renew_record(store);
    return rc;
}

static bool extends_head(const struct blockstore *store, const struct block_header *header)
{
    if (store->head_time_us == INT64_MIN)
        return header->height == 0;
    return header->height == store->head_height + 1 &&
           !memcmp(header->parent, store->head_header.hash, HASH_SIZE);
}

static struct draft draft_of_block(const struct blockstore *store, const struct block *block, bool tentative)
{
    uint32_t offset = tentative ? staged_offset(store, block->encoded, 0) : 0;
    if (!offset)
        return draft_of(tentative ? LOG_RECORD_TENTATIVE : LOG_RECORD_BLOCK, block->encoded,
                        block->encoded_len);
    struct draft draft = {.type = LOG_RECORD_STAGED_BLOCK, .numbers_len = 4};
    bytes_put32(draft.numbers, offset);
    return draft;
}

static int commit(struct blockstore *store, const struct block *block, const struct state_update *update,
                  bool tentative, struct err *err)
{
    /* A log with such a record could not be replayed. */
    assert(extends_head(store, &block->header));
    assert(update->height == block->header.height &&
           !memcmp(update->block_hash, block->header.hash, HASH_SIZE));
    struct log_place place;
    const struct draft draft = draft_of_block(store, block, tentative);
    if (block->header.height && block->header.flags && release_guard_ensure(store, err))
        return ERR_UNAVAILABLE;
    int rc = begin(store, draft, &place, err);
    if (rc < 0)
        return rc;
    if (lmdb_batch_takes(store, log_record_meaning(draft.type), place.pos))
        return commit_late(store, block, &place, update, tentative, err);
    rc = lmdb_batch_settle(store, err);
    if (rc < 0)
        return settle(store, rc, block->encoded_len);
    return commit_at_once(store, block, &place, update, tentative, err);
}

int blockstore_commit(struct blockstore *store, const struct block *block, const struct state_update *update,
                      struct err *err)
{
    return commit(store, block, update, false, err);
}

int blockstore_commit_tentative(struct blockstore *store, const struct block *block,
                                const struct state_update *update, struct err *err)
{
    assert(block->header.height > 0);
    return commit(store, block, update, true, err);
}

int blockstore_rewind(struct blockstore *store, uint64_t height, struct err *err)
{
    struct block_header header;
    struct log_place place;
    uint8_t bytes[LOG_HEIGHT_SIZE];
    if (height == store->head_height)
        return 0;
    if (height < store->final_height)
        return err_set(err, ERR_GONE, "block %llu is final: the chain cannot be rolled back to block %llu",
                       (unsigned long long)store->final_height, (unsigned long long)height);
    if (height > store->head_height)
        return err_set(err, ERR_NOT_FOUND, "there is no block %llu to roll back to",
                       (unsigned long long)height);
    int rc = blockstore_header_at(store, height, &header, err);
    if (rc < 0)
        return rc;
    log_height_encode(bytes, height, header.hash);
    rc = begin(store, draft_of(LOG_RECORD_REWIND, bytes, sizeof(bytes)), &place, err);
    if (rc < 0)
        return rc;
    rc = blockstore_rewind_in_lmdb(store, height, &place, err);
    return settle(store, rc, sizeof(bytes));
}

void blockstore_on_undone(struct blockstore *store, blockstore_undone_fn fn, void *arg)
{
    store->undone = fn;
    store->undone_arg = arg;
}

int blockstore_finalize(struct blockstore *store, uint64_t height, struct err *err)
{
    if (height > store->head_height)
        return err_set(err, ERR_NOT_FOUND, "there is no block %llu to mark as final",
                       (unsigned long long)height);
    if (height <= store->final_height)
        return 0;
    store->final_height = height;
    maintenance_note_commit(store, 0);
    return 0;
}

uint64_t blockstore_final_height(struct blockstore *store)
{
    return store->final_height;
}

static int put_note(struct blockstore *store, struct draft draft, struct log_place *place, struct err *err)
{
    size_t len = draft.parts[0].iov_len + draft.parts[1].iov_len;
    int rc = begin(store, draft, place, err);
    if (rc < 0)
        return rc;
    if (lmdb_batch_takes(store, LOG_RECORD_NOTE, place->pos)) {
        rc = blocklog_finish(store->log, err);
        if (rc < 0)
            return settle(store, rc, len);
        assert(blockstore_is_synced(store, place));
        lmdb_batch_add_record(store, place);
        return 0;
    }
    rc = lmdb_batch_settle(store, err);
    if (rc < 0)
        return settle(store, rc, len);
    pthread_mutex_lock(&store->commit_lock);
    rc = lmdb_commit_note(store, place, err);
    pthread_mutex_unlock(&store->commit_lock);
    return settle(store, rc, len);
}

int blockstore_put_staged(struct blockstore *store, const void *record, size_t len, const struct buf *block,
                          struct err *err)
{
    struct log_place place;
    if (len > LOG_NOTE_MAX)
        return err_set(err, ERR_TOO_LARGE, "a record of %zu bytes is larger than %u", len, LOG_NOTE_MAX);
    if (!block->len)
        return put_note(store, draft_of(LOG_RECORD_NOTE, record, len), &place, err);
    assert(block->len >= BLOCK_HEADER_SIZE);
    struct draft draft = draft_of(LOG_RECORD_STAGED_NOTE, record, len);
    uint32_t offset = staged_offset(store, block->data, len);
    bytes_put32(draft.numbers, offset);
    bytes_put32(draft.numbers + 4, (uint32_t)len);
    draft.numbers_len = 8;
    if (!offset)
        draft.parts[1] = (struct iovec){.iov_base = block->data, .iov_len = block->len};
    int rc = release_guard_ensure(store, err) ?: put_note(store, draft, &place, err);
    if (!rc && !offset) {
        store->staged.pos = place.pos;
        memcpy(store->staged.header, block->data, BLOCK_HEADER_SIZE);
    }
    return rc;
}

int blockstore_put_record(struct blockstore *store, const void *record, size_t len, struct err *err)
{
    return blockstore_put_staged(store, record, len, &(struct buf)BUF_INIT, err);
}

int blockstore_put_orphan(struct blockstore *store, const struct tx *tx, struct err *err)
{
    struct log_place place;
    int rc = begin(store, draft_of(LOG_RECORD_ORPHAN, tx->encoded, tx->encoded_len), &place, err);
    if (rc < 0)
        return rc;
    pthread_mutex_lock(&store->commit_lock);
    rc = lmdb_commit_orphan(store, &place, tx->id, err);
    pthread_mutex_unlock(&store->commit_lock);
    return settle(store, rc, tx->encoded_len);
}

int blockstore_get_staged(struct blockstore *store, struct buf *record, struct buf *block, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT, other = BUF_INIT;
    struct lmdb_head head = {.note = lmdb_batch_record(store)};
    struct blocklog_record found;
    struct log_record note;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int rc = head.note.segment ? 0 : lmdb_head_get(store, snapshot->txn, &head, err);
    lmdb_snapshot_end(snapshot);
    if (rc == ERR_NOT_FOUND || (!rc && !head.note.segment))
        return err_set(err, ERR_NOT_FOUND, "there is no record");
    if (!rc)
        rc = blocklog_read(store->log, head.note, &found, &bytes, err);
    if (!rc)
        rc = block ? log_record_load(&note, store->log, &found, &other, err)
                   : log_record_decode(&note, &found, err);
    if (!rc && note.type != LOG_RECORD_NOTE)
        rc = err_set(err, ERR_CORRUPT, "the consensus manager's record is not where the index says");
    buf_clear(record);
    if (!rc)
        buf_append(record, note.bytes, note.len);
    if (block)
        buf_clear(block);
    if (!rc && block && note.staged)
        buf_append(block, note.staged, note.staged_len);
    return rc;
}

int blockstore_get_record(struct blockstore *store, struct buf *record, struct err *err)
{
    return blockstore_get_staged(store, record, NULL, err);
}
