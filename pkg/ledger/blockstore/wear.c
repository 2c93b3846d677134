/* See wear.h. The kernel's count for a process is of no use here: it counts a whole folio for a dirty byte.
 */
#include "blockstore/wear.h"

#include "blockstore/blockstore_internal.h"

#include <sys/param.h>

/* As on ext4 with its defaults; e2e/tests/consensus/long/wear.sh compares the result with a device's counter.
 */
#define SYNC_COST 4096          /* the page that a record shares with the previous one */
#define BATCH_COST (160 << 10)  /* LMDB's inner pages, and a checkpoint */
#define JOURNAL_COST (16 << 10) /* a commit of the file system's journal, for the time of modification */
#define JOURNAL_US 5000000
#define COPIES 3 /* of the log's bytes: the zeros before them, they themselves, and LMDB's leaves */
#define SAMPLES 256

/* Counts how often something happens that covers all events of an interval. */
struct intervals {
    int64_t length_us, begun_us, count;
};

static void intervals_add(struct intervals *intervals, int64_t time_us)
{
    if (intervals->count && intervals->begun_us - time_us < intervals->length_us)
        return;
    intervals->begun_us = time_us;
    intervals->count++;
}

static struct blocklog_pos pos_of(struct blockstore *store, uint64_t height)
{
    struct lmdb_block block = {0};
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    const struct late_block *late = overlay_at(snapshot->overlay, height);
    if (late)
        block.pos = late->place.pos;
    else
        lmdb_block_get(store, snapshot->txn, height, &block, NULL);
    lmdb_snapshot_end(snapshot);
    return block.pos;
}

/* Of a block and the records up to the next one; 0: it is pruned. */
static int64_t log_cost(struct blockstore *store, uint64_t height)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct blocklog_record record;
    int64_t cost = 0;
    for (struct blocklog_pos pos = pos_of(store, height);
         !blocklog_read(store->log, pos, &record, &bytes, NULL) &&
         (!cost || log_record_meaning(record.type) == LOG_RECORD_NOTE);
         pos = blocklog_behind(pos, record.len))
        cost += SYNC_COST + COPIES * (int64_t)record.len;
    return cost;
}

int64_t blockstore_estimate_writes(struct blockstore *store, int64_t since_us)
{
    struct intervals batches = {.length_us = BATCH_US}, journal = {.length_us = JOURNAL_US};
    struct block_header header;
    const uint64_t head = store->head_height;
    int64_t blocks = 0, sampled = 0, sum = 0;
    for (uint64_t height = head; height > store->base_height; height--, blocks++) {
        if (blockstore_header_at(store, height, &header, NULL) || header.time_us <= since_us)
            break;
        intervals_add(&batches, header.time_us);
        intervals_add(&journal, header.time_us);
    }
    for (int64_t back = 0; back < blocks; back += blocks / SAMPLES + 1) {
        int64_t cost = log_cost(store, head - (uint64_t)back);
        sum += cost;
        sampled += cost > 0;
    }
    return sum / MAX(sampled, 1) * blocks + MAX(batches.count, blocks / BATCH_BLOCKS) * BATCH_COST +
           journal.count * JOURNAL_COST;
}
