/* Tells a peer whether a snapshot is fewer bytes than the blocks that it lacks. See shortcut_internal.h. */
#include "ledger/shortcut_internal.h"

#include "base/clock.h"
#include "blockstore/snapshot.h"

#include <string.h>

#define SAVING_MIN (256u << 10) /* less is not worth a restart */

struct backlog {
    uint64_t height, bytes;
};

/* Adds blocks until they exceed `bytes`. False: those up to `last` do not, or are pruned. */
static bool exceeds(struct blockstore *store, struct backlog *backlog, uint64_t last, uint64_t bytes)
{
    struct err err;
    while (backlog->bytes <= bytes) {
        struct block *block;
        if (backlog->height >= last || blockstore_block_at(store, ++backlog->height, &block, &err))
            return false;
        backlog->bytes += block->encoded_len;
        block_free(block);
    }
    return true;
}

static bool has_tx(struct blockstore *store, const uint8_t *id, uint64_t *height)
{
    struct err err;
    uint32_t index;
    return !blockstore_height_of_tx(store, id, height, &index, &err) ||
           !blockstore_height_of_rebased(store, id, height, &index, &err);
}

/* A snapshot up to this time names the transactions of all blocks after the final one. */
static int64_t complete_until_us(struct blockstore *store, uint64_t final)
{
    struct err err;
    struct block_header next;
    int64_t now_us = clock_wall_us();
    return (blockstore_header_at(store, final + 1, &next, &err) ? now_us : next.time_us) + SNAPSHOT_IDS_US;
}

struct sync_frame shortcut_advise(struct blockstore *store, const struct sync_frame *request,
                                  shortcut_measure_fn measure, void *arg, struct buf *known)
{
    struct err err;
    struct sync_frame advice = {.type = SYNC_ADVICE};
    uint64_t final = blockstore_final_height(store), height, bytes;
    buf_clear(known);
    memcpy(advice.id, request->id, HASH_SIZE);
    if (!request->len || blockstore_height_of_hash(store, request->bytes, &advice.shared_height, &err))
        return advice;
    for (const uint8_t *id = request->bytes; id < request->bytes + request->len; id += HASH_SIZE) {
        if (!blockstore_height_of_hash(store, id, &height, &err))
            advice.shared_height = height;
        else if (has_tx(store, id, &height) && height <= final)
            buf_append(known, id, HASH_SIZE);
    }
    struct backlog backlog = {.height = advice.shared_height};
    if (!exceeds(store, &backlog, final, SAVING_MIN) || !measure(arg, &bytes) ||
        !exceeds(store, &backlog, final, bytes + SAVING_MIN))
        return advice;
    advice.min_height = backlog.height;
    advice.max_time_us = complete_until_us(store, final);
    advice.bytes = (const uint8_t *)buf_str(known);
    advice.len = known->len;
    return advice;
}
