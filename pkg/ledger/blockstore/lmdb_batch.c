/*
 * Batched writes to LMDB: the blocks that the log got within an interval go in one transaction. Until then
 * readers see them in the overlay, and a process that is killed reads them from the log again. The consensus
 * manager's records are part of the batch; LMDB stores only the position of the newest one.
 *
 * A transaction copies every page on its paths, and the checkpoint's pin keeps it from reusing any, so all of
 * them reach the disk. The interval is long to spare flash memory; the batch's size bounds a replay.
 *
 * Any other write to the log waits until the batch is in LMDB, so LMDB always reflects a prefix of the log.
 */
#include "blockstore/blockstore_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <string.h>

#define BACKLOG_BYTES (16u << 20) /* a commit waits when there is more */
#define BACKLOG_BLOCKS 1024
#define RETRY_US 1000000

static bool is_empty(const struct lmdb_batch *batch)
{
    return !batch->count && !batch->record_count;
}

static bool is_full(const struct lmdb_batch *batch)
{
    return batch->count >= BATCH_BLOCKS || batch->bytes >= BATCH_BYTES;
}

/* When what waits is to be written, if nothing happens until then. */
static int64_t due_at(const struct lmdb_batch *batch)
{
    return batch->rc ? batch->tried_us + RETRY_US : batch->oldest_us + BATCH_US;
}

/* Waits for a reason to write; false: to end. The lock is held. */
static bool await_work(struct lmdb_batch *batch)
{
    for (;;) {
        int64_t now = clock_mono_us(), due = due_at(batch);
        bool hurried = batch->stopping || batch->wanted > batch->written || (is_full(batch) && !batch->rc);
        if (!is_empty(batch) && (hurried || due <= now))
            return true;
        if (batch->stopping)
            return false;
        if (is_empty(batch)) {
            pthread_cond_wait(&batch->wake, &batch->lock);
        } else {
            struct timespec at = {.tv_sec = due / 1000000, .tv_nsec = due % 1000000 * 1000};
            pthread_cond_clockwait(&batch->wake, &batch->lock, CLOCK_MONOTONIC, &at);
        }
    }
}

static int write_blocks(struct blockstore *store, struct late_block **blocks, size_t count,
                        const struct log_place *record, struct err *err)
{
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += blocks[i]->bytes;
    pthread_mutex_lock(&store->commit_lock);
    int rc = lmdb_commit_late(store, blocks, count, record, err);
    pthread_mutex_unlock(&store->commit_lock);
    if (rc < 0)
        return rc;
    if (count)
        lmdb_pool_uncover(store, blocks[count - 1]->header.height);
    maintenance_note_commit(store, bytes);
    return 0;
}

/* With the lock. */
static void note_written(struct lmdb_batch *batch, struct late_block **blocks, size_t count, size_t records)
{
    for (size_t i = 0; i < count; i++) {
        batch->bytes -= blocks[i]->bytes;
        late_block_release(blocks[i]);
    }
    batch->count -= count;
    if (count) /* else there may be no queue yet */
        memmove(batch->queue, batch->queue + count, batch->count * sizeof(*batch->queue));
    batch->record_count -= records;
    batch->written += count + records;
    assert(batch->added - batch->written == batch->count + batch->record_count);
    assert(batch->count || !batch->bytes);
}

/* Whoever waits is told, and may ask again. With the lock. */
static void note_failed(struct lmdb_batch *batch)
{
    log_warn("blockstore", "%s", batch->err.message);
    batch->wanted = 0;
    batch->failures++;
}

/* All that waits, in one transaction. The lock is held, but not meanwhile. */
static void write_queue(struct blockstore *store)
{
    struct lmdb_batch *batch = &store->batch;
    struct err err = {0};
    size_t count = batch->count, records = batch->record_count;
    const struct log_place record = batch->record;
    mem_auto struct late_block **blocks = mem_dup(batch->queue, count * sizeof(*blocks));
    pthread_mutex_unlock(&batch->lock);
    int rc = write_blocks(store, blocks, count, records ? &record : NULL, &err);
    pthread_mutex_lock(&batch->lock);
    batch->rc = rc;
    batch->err = err;
    batch->tried_us = batch->oldest_us = clock_mono_us();
    if (rc < 0)
        note_failed(batch);
    else
        note_written(batch, blocks, count, records);
    pthread_cond_broadcast(&batch->done);
}

static void *run(void *arg)
{
    struct blockstore *store = arg;
    struct lmdb_batch *batch = &store->batch;
    pthread_mutex_lock(&batch->lock);
    while (await_work(batch)) {
        write_queue(store);
        if (batch->rc && batch->stopping)
            break;
    }
    pthread_mutex_unlock(&batch->lock);
    return NULL;
}

/* Something more is about to wait; true: the first. With the lock. */
static bool note_added(struct lmdb_batch *batch)
{
    bool first = is_empty(batch);
    if (first)
        batch->oldest_us = clock_mono_us();
    batch->added++;
    return first;
}

void lmdb_batch_add(struct blockstore *store, struct late_block *block)
{
    struct lmdb_batch *batch = &store->batch;
    lmdb_pool_cover(store, block);
    pthread_mutex_lock(&batch->lock);
    if (batch->count == batch->cap) {
        batch->cap = batch->cap ? 2 * batch->cap : 2 * BATCH_BLOCKS;
        batch->queue = mem_reallocarray(batch->queue, batch->cap, sizeof(*batch->queue));
    }
    bool was_full = is_full(batch), wake = note_added(batch);
    batch->queue[batch->count++] = block;
    batch->bytes += block->bytes;
    wake |= !was_full && is_full(batch);
    pthread_mutex_unlock(&batch->lock);
    if (wake)
        pthread_cond_signal(&batch->wake);
}

void lmdb_batch_add_record(struct blockstore *store, const struct log_place *place)
{
    struct lmdb_batch *batch = &store->batch;
    pthread_mutex_lock(&batch->lock);
    bool wake = note_added(batch);
    batch->record = *place;
    batch->record.pending = false; /* it is durable */
    batch->record_count++;
    pthread_mutex_unlock(&batch->lock);
    if (wake)
        pthread_cond_signal(&batch->wake);
}

struct blocklog_pos lmdb_batch_record(struct blockstore *store)
{
    struct lmdb_batch *batch = &store->batch;
    pthread_mutex_lock(&batch->lock);
    struct blocklog_pos pos = batch->record_count ? batch->record.pos : (struct blocklog_pos){0, 0};
    pthread_mutex_unlock(&batch->lock);
    return pos;
}

bool lmdb_batch_takes(struct blockstore *store, enum log_record_type type, struct blocklog_pos pos)
{
    /* What begins a segment changes more than the state, and so does a block that may have an orphan. */
    if (pos.offset == BLOCKLOG_HEADER_SIZE || !store->batch.started)
        return false;
    if (type == LOG_RECORD_BLOCK || type == LOG_RECORD_TENTATIVE)
        return store->head_time_us != INT64_MIN && !lmdb_has_abandoned(store);
    return type == LOG_RECORD_NOTE;
}

int lmdb_batch_settle(struct blockstore *store, struct err *err)
{
    struct lmdb_batch *batch = &store->batch;
    int rc = 0;
    pthread_mutex_lock(&batch->lock);
    uint64_t until = batch->added, failures = batch->failures;
    if (batch->written < until && batch->wanted < until) {
        batch->wanted = until;
        pthread_cond_signal(&batch->wake);
    }
    while (batch->written < until && batch->failures == failures)
        pthread_cond_wait(&batch->done, &batch->lock);
    if (batch->written < until) {
        rc = batch->rc;
        if (err)
            *err = batch->err;
    }
    pthread_mutex_unlock(&batch->lock);
    return rc;
}

int lmdb_batch_make_room(struct blockstore *store, bool replaying, struct err *err)
{
    struct lmdb_batch *batch = &store->batch;
    pthread_mutex_lock(&batch->lock);
    bool waits =
        batch->bytes > BACKLOG_BYTES || (replaying ? batch->count >= BACKLOG_BLOCKS : batch->rc != 0);
    pthread_mutex_unlock(&batch->lock);
    return waits ? lmdb_batch_settle(store, err) : 0;
}

void lmdb_batch_init(struct lmdb_batch *batch)
{
    pthread_mutex_init(&batch->lock, NULL);
    pthread_cond_init(&batch->wake, NULL);
    pthread_cond_init(&batch->done, NULL);
}

int lmdb_batch_start(struct blockstore *store, struct err *err)
{
    int rc = thread_start(&store->batch.thread, THREAD("store-writer"), run, store, err);
    store->batch.started = !rc;
    return rc;
}

void lmdb_batch_stop(struct blockstore *store)
{
    struct lmdb_batch *batch = &store->batch;
    if (batch->started) {
        pthread_mutex_lock(&batch->lock);
        batch->stopping = true;
        pthread_cond_signal(&batch->wake);
        pthread_mutex_unlock(&batch->lock);
        pthread_join(batch->thread, NULL);
    }
    batch->started = false;
    for (size_t i = 0; i < batch->count; i++)
        late_block_release(batch->queue[i]); /* they are in the log */
    batch->count = 0;
    free(batch->queue);
    batch->queue = NULL;
    pthread_mutex_destroy(&batch->lock);
    pthread_cond_destroy(&batch->wake);
    pthread_cond_destroy(&batch->done);
}
