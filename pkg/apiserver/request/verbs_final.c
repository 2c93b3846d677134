/*
 * The response to a write that waited for finality. Branches may have been merged meanwhile: then the change
 * is in another block, with another resourceVersion, or in a rebased form that includes the changes of
 * others.
 */
#include "request/verbs.h"

#include "blockstore/blockstore.h"
#include "state/entry.h"

#include <string.h>

/* The object may have been written again as it was, for a newer version (ledger_backward). False: that may
 * still be undone, so the version stays. */
static bool version_renew(struct api_server *server, struct state_object *made, uint8_t again[TX_ID_SIZE])
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object now;
    struct ledger_tx_status status;
    bool is_newer = !ops->get(snapshot, &made->key, &now, NULL) && now.rv != made->rv &&
                    now.content_len == made->content_len &&
                    !memcmp(now.content, made->content, made->content_len);
    ops->snapshot_end(snapshot);
    if (!is_newer)
        return true;
    memcpy(again, now.tx_id, TX_ID_SIZE);
    ledger_tx_status(server->ledger, again, &status);
    if (status.level != LEDGER_IRREVERSIBLE || status.rv != now.rv)
        return false;
    made->rv = now.rv;
    return true;
}

/* What became of it: as the client sent it, or with what others said. */
static bool settle(struct api_server *server, struct api_response *response, const struct tx *tx, uint64_t rv,
                   uint8_t again[TX_ID_SIZE])
{
    struct err err;
    struct state_object made;
    buf_auto struct buf text = BUF_INIT;
    bool rebased = memcmp(tx->id, response->tx_id, TX_ID_SIZE) != 0;
    state_object_of_output(&made, tx, 0, rv);
    bool newest = version_renew(server, &made, again);
    response->rv = made.rv;
    if (rebased && response->as_written && made.content_len && !object_open(server, &made, &text, &err)) {
        struct buf before = response->body;
        response->body = text;
        text = before;
    } else if (response->rv_offset) {
        object_splice(&response->body, response->rv_offset, response->rv);
    }
    return newest;
}

bool api_response_settle(struct api_server *server, struct api_response *response, uint8_t again[TX_ID_SIZE])
{
    static const uint8_t none[TX_ID_SIZE];
    struct ledger_tx_status now;
    struct tx *tx;
    struct err err;
    ledger_tx_status(server->ledger, response->tx_id, &now);
    if (!response->rv || !now.rv)
        return true;
    response->height = now.height;
    bool rebased = memcmp(now.replayed_by, none, TX_ID_SIZE) != 0;
    if (blockstore_tx(ledger_store(server->ledger), rebased ? now.replayed_by : response->tx_id, &tx, &err))
        return true;
    bool newest = settle(server, response, tx, now.rv, again);
    tx_free(tx);
    return newest;
}
