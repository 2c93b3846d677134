/*
 * The answer to a write that waited until it was irreversible. Histories may have been merged meanwhile: then
 * the change is in another block, with another resourceVersion, or in a rebased form, with what others said.
 */
#include "request/verbs.h"

#include "blockstore/blockstore.h"
#include "state/entry.h"

#include <string.h>

/* The object may have been written again as it was, for a newer version (ledger_backward). */
static uint64_t newest_version(struct api_server *server, const struct state_object *made)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object now;
    uint64_t rv = made->rv;
    if (!ops->get(snapshot, &made->key, &now, NULL) && now.content_len == made->content_len &&
        !memcmp(now.content, made->content, made->content_len))
        rv = now.rv;
    ops->snapshot_end(snapshot);
    return rv;
}

/* What became of it: as the client sent it, or with what others said. */
static void settle(struct api_server *server, struct api_response *response, const struct tx *tx, uint64_t rv)
{
    struct err err;
    struct state_object made;
    buf_auto struct buf text = BUF_INIT;
    bool rebased = memcmp(tx->id, response->tx_id, TX_ID_SIZE) != 0;
    state_object_of_output(&made, tx, 0, rv);
    response->rv = made.rv = newest_version(server, &made);
    if (rebased && response->as_written && made.content_len && !object_open(server, &made, &text, &err)) {
        struct buf before = response->body;
        response->body = text;
        text = before;
    } else if (response->rv_offset) {
        object_splice(&response->body, response->rv_offset, response->rv);
    }
}

void api_response_settle(struct api_server *server, struct api_response *response)
{
    static const uint8_t none[TX_ID_SIZE];
    struct ledger_tx_status now;
    struct tx *tx;
    struct err err;
    ledger_tx_status(server->ledger, response->tx_id, &now);
    if (!response->rv || !now.rv)
        return;
    response->height = now.height;
    bool rebased = memcmp(now.replayed_by, none, TX_ID_SIZE) != 0;
    if (blockstore_tx(ledger_store(server->ledger), rebased ? now.replayed_by : response->tx_id, &tx, &err))
        return;
    settle(server, response, tx, now.rv);
    tx_free(tx);
}
