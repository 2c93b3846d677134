/* See metered.h. */
#include "ledger/metered.h"

#include "chain/wire.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "consensus/message.h"
#include "ledger/sync_frame.h"

#include <string.h>

/* METERED_PEERS begins with METERED_LABEL. */
bool ledger_may_be_marked(const struct state_object *node)
{
    return node->content_len &&
           (memmem(node->content, node->content_len, METERED_LABEL, strlen(METERED_LABEL)) ||
            memmem(node->content, node->content_len, METERED_LIMIT, strlen(METERED_LIMIT)));
}

json_t *ledger_read_node(struct ledger *ledger, const char *name, bool only_marked)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object;
    json_t *node = NULL;
    if (!ops->get(snapshot, &(struct resource_key){"", "nodes", "", name}, &object, NULL) &&
        (!only_marked || ledger_may_be_marked(&object)))
        node = json_loadb((const char *)object.content, object.content_len, JSON_ALLOW_NUL, NULL);
    ops->snapshot_end(snapshot);
    return node;
}

/* A header without text is followed by items, each after its u32 length. It goes with the first one. */
static size_t item_end(const uint8_t *bytes, size_t len, size_t offset, size_t header_len)
{
    struct wire_reader in = wire_reader(bytes, len);
    wire_get_raw(&in, offset ?: header_len);
    wire_get_raw(&in, wire_get_u32(&in));
    return in.bad ? 0 : len - wire_left(&in);
}

size_t ledger_message_segment_end(const uint8_t *bytes, size_t len, size_t offset)
{
    switch (len ? bytes[0] : 0) {
    case MESSAGE_TXS:
        return item_end(bytes, len, offset, 1 + sizeof(uint16_t));
    case MESSAGE_BLOCK:
        return item_end(bytes, len, offset, 1 + BLOCK_HEADER_SIZE);
    case MESSAGE_VOTES:
        return len;
    default:
        return 0;
    }
}

size_t ledger_sync_segment_end(const uint8_t *bytes, size_t len, size_t offset)
{
    struct sync_frame frame;
    if (!sync_frame_decode(&frame, bytes, len))
        return 0;
    if (frame.type == SYNC_CHUNK)
        return item_end(bytes, len, offset, len - frame.len);
    return frame.type == SYNC_MANIFEST ? len : 0;
}
