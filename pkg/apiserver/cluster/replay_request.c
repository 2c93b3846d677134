/* See replay_request.h. */
#include "cluster/replay_request.h"

#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "ledger/handover.h"

#define SERVICE "replay"
#define PATIENCE_S 60

static bool decode(struct tx **out, const json_t *text)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct err err;
    return base64_decode(&bytes, json_or_empty_(text)) &&
           !tx_decode(out, (const uint8_t *)buf_str(&bytes), bytes.len, &err);
}

static int adopt(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const struct api_server *server = arg;
    const json_t *texts = json_at(question, "transactions");
    (void)answer;
    mem_auto struct tx **txs = mem_calloc(json_array_size(texts) + 1, sizeof(struct tx *));
    size_t count = 0;
    while (count < json_array_size(texts) && decode(&txs[count], json_array_get(texts, count)))
        count++;
    int rc =
        json_is_array(texts) && count == json_array_size(texts)
            ? ledger_adopt_orphans(server->ledger, txs, count, err)
            : err_set(err, ERR_BAD_REQUEST, "\"transactions\" is a list of encoded transactions in base64");
    while (count)
        tx_free(txs[--count]);
    return rc;
}

void replay_requests_start(struct api_server *server)
{
    peer_rpc_serve(server->neighbours, SERVICE, adopt, server);
}

void replay_requests_stop(struct api_server *server)
{
    peer_rpc_withdraw(server->neighbours, SERVICE);
}

int replay_request_forward(struct api_server *server, const struct buf *body, struct err *err)
{
    json_auto_t *question = json_parse_without_nul(buf_str(body), body->len, NULL);
    const char *node = json_str(question, "node");
    if (!node)
        return err_set(err, ERR_BAD_REQUEST, "\"node\" names the node that has signed the transactions");
    return peer_rpc_ask_json(server->neighbours, node, SERVICE, question, PATIENCE_S, NULL, err);
}
