/* Lookups in the node's own store. See history_internal.h. */
#include "history/history_internal.h"

#include "base/hex.h"
#include "state/record.h"

int history_store_start(struct blockstore *store, struct history_start *out, struct err *err)
{
    struct blockstore_stats stats;
    struct block_header header;
    int rc = blockstore_stats(store, &stats, err);
    if (!rc)
        rc = blockstore_header_at(store, stats.oldest_body ? stats.oldest_body - 1 : 0, &header, err);
    if (rc)
        return rc;
    *out = (struct history_start){.time_us = header.time_us, .height = header.height};
    if (header.height)
        out->cause = header.height == stats.base_height ? HISTORY_JOINED : HISTORY_PRUNED;
    else
        out->cause = header.flags & BLOCK_CARRIES ? HISTORY_RESTORED : HISTORY_CREATED;
    return 0;
}

int history_store_find(struct blockstore *store, const char *digits, uint64_t *height, struct err *err)
{
    uint8_t id[HASH_SIZE];
    uint32_t index;
    bool is_block;
    /* A search for first digits reads all headers. */
    int rc = hex_decode(id, sizeof(id), digits) ? 0 : blockstore_find_id(store, digits, id, &is_block, err);
    if (rc)
        return rc;
    rc = blockstore_height_of_tx(store, id, height, &index, err);
    if (rc == ERR_NOT_FOUND)
        rc = blockstore_height_of_rebased(store, id, height, &index, err);
    return rc == ERR_NOT_FOUND ? blockstore_height_of_hash(store, id, height, err) : rc;
}

bool history_store_object(struct blockstore *store, const struct resource_key *key, struct buf *record,
                          struct state_object *out)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    buf_clear(record);
    if (!ops->get(snapshot, key, out, NULL))
        state_record_encode(record, out);
    ops->snapshot_end(snapshot);
    return record->len && state_record_decode(out, record->data, record->len);
}
