/* See peers.h. */
#include "history/history_internal.h"

#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "chain/wire.h"
#include "codec/json.h"
#include "validator/registry.h"

#define SERVICE "history"
#define PATIENCE_S 10
#define PAGE_BYTES ((size_t)2 << 20) /* no further block is added beyond this */
#define RECORDS_BYTES ((size_t)16 << 20)

static int answer_start(struct blockstore *store, struct buf *answer, struct err *err)
{
    struct history_start start;
    int rc = history_store_start(store, &start, err);
    if (rc)
        return rc;
    wire_put_u8(answer, (uint8_t)start.cause);
    wire_put_u64(answer, start.height);
    wire_put_u64(answer, (uint64_t)start.time_us);
    return 0;
}

static void put_headers(struct blockstore *store, uint64_t top, struct buf *answer)
{
    struct block_header header;
    uint8_t bytes[BLOCK_HEADER_SIZE];
    for (uint64_t height = top; height && top - height < HISTORY_PAGE_HEADERS; height--) {
        if (blockstore_header_at(store, height, &header, NULL))
            return;
        block_header_encode(bytes, &header);
        buf_append(answer, bytes, sizeof(bytes));
    }
}

static void put_block(struct blockstore *store, const struct block *block, struct buf *answer)
{
    buf_auto struct buf records = BUF_INIT, record = BUF_INIT;
    for (uint32_t i = 0; i < block->header.output_count; i++) {
        bool has = records.len < RECORDS_BYTES &&
                   !blockstore_undo_at(store, block_rv(block->header.time_us, i), &record, NULL);
        wire_put_bytes(&records, buf_str(&record), has ? record.len : 0);
    }
    wire_put_bytes(answer, block->encoded, block->encoded_len);
    wire_put_bytes(answer, buf_str(&records), records.len);
}

static void put_blocks(struct blockstore *store, uint64_t top, struct buf *answer)
{
    struct block *block;
    struct err missing;
    for (uint64_t height = top; height && top - height < HISTORY_PAGE_BLOCKS; height--) {
        if (answer->len >= PAGE_BYTES || blockstore_block_at(store, height, &block, &missing))
            return;
        put_block(store, block, answer);
        block_free(block);
    }
}

int history_peers_answer(struct blockstore *store, const json_t *question, struct buf *answer,
                         struct err *err)
{
    const char *ask = json_str_or_empty(question, "ask");
    uint64_t height = (uint64_t)json_int_or(0, question, "height");
    if (!strcmp(ask, "start"))
        return answer_start(store, answer, err);
    if (!strcmp(ask, "find")) {
        int rc = history_store_find(store, json_str_or_empty(question, "id"), &height, err);
        if (!rc)
            wire_put_u64(answer, height);
        return rc;
    }
    if (!strcmp(ask, "headers"))
        put_headers(store, height, answer);
    else if (!strcmp(ask, "blocks"))
        put_blocks(store, height, answer);
    else
        return err_set(err, ERR_BAD_REQUEST, "ask takes start, headers, blocks or find");
    return answer->len ? 0
                       : err_set(err, ERR_GONE, "it does not have block %llu", (unsigned long long)height);
}

static int serve(void *arg, const json_t *question, struct sink sink, struct err *err)
{
    const struct api_server *server = arg;
    buf_auto struct buf answer = BUF_INIT, length = BUF_INIT;
    int rc = history_peers_answer(ledger_store(api_ledger(server)), question, &answer, err);
    if (rc)
        return rc;
    flow_put_number(&length, answer.len);
    return sink.write(sink.arg, length.data, length.len, err)
               ?: sink.write(sink.arg, answer.data, answer.len, err);
}

void *history_peers_start(struct api_server *server)
{
    peer_rpc_serve(api_peer_rpc(server), SERVICE, serve, server);
    return server;
}

void history_peers_stop(void *server)
{
    peer_rpc_withdraw(api_peer_rpc(server), SERVICE);
}

static bool is_live(struct ledger *ledger, const char *node)
{
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        if (!strcmp(all[i].name, node))
            return all[i].live;
    return false;
}

int history_peers_ask(void *server, const char *node, const json_t *question, struct buf *answer,
                      struct err *err)
{
    struct peer_rpc_call *call = NULL;
    if (!strcmp(node, api_node_name(server)))
        return err_set(err, ERR_METHOD, "a node does not ask itself");
    if (!is_live(api_ledger(server), node))
        return err_set(err, ERR_UNAVAILABLE, "it is not connected");
    int rc = peer_rpc_ask(api_peer_rpc(server), node, SERVICE, question, PATIENCE_S, &call, err);
    if (!rc)
        rc = flow_read_text(peer_rpc_source(call), answer, HISTORY_ANSWER_MAX, err);
    if (!rc)
        rc = peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    return rc;
}
