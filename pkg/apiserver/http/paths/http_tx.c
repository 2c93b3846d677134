/* /katena/v1/tx: the status of a transaction, and the replay of those that another node has lost. */
#include "http/http_internal.h"

#include "base/hex.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "cluster/replay_request.h"
#include "codec/json.h"

#include <string.h>

/* The transaction that the path names: by its id, or its first digits when it is in a block. */
static int find_by_id(struct http_request *request, uint8_t out[TX_ID_SIZE])
{
    const char *text = request->route.name;
    bool is_block = false;
    if (hex_decode(out, TX_ID_SIZE, text))
        return 0;
    int code =
        blockstore_find_id(ledger_store(request->http->server->ledger), text, out, &is_block, &request->err);
    if (!code && is_block)
        code = err_set(&request->err, ERR_BAD_REQUEST, "%s is a block, not a transaction", text);
    return code;
}

static const char *argument_or_empty(struct http_request *request, const char *name)
{
    const char *value = http_argument(request, name);
    return value ? value : "";
}

/* The transaction that made an object what it is. */
static int find_by_object(struct http_request *request, uint8_t out[TX_ID_SIZE], uint64_t *rv)
{
    struct api_server *server = request->http->server;
    struct resource_key key = {argument_or_empty(request, "group"), argument_or_empty(request, "resource"),
                               argument_or_empty(request, "namespace"), argument_or_empty(request, "name")};
    if (!*key.resource || !*key.name)
        return err_set(&request->err, ERR_BAD_REQUEST,
                       "specify a transaction, or an object by group, resource, namespace and name");
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object object;
    int code = ops->get(snapshot, &key, &object, NULL);
    if (!code) {
        memcpy(out, object.tx_id, TX_ID_SIZE);
        *rv = object.rv;
    }
    ops->snapshot_end(snapshot);
    if (code)
        err_set(&request->err, code, "%s%s%s \"%s\" not found", key.resource, *key.group ? "." : "",
                key.group, key.name);
    return code;
}

static void set_hash(json_t *value, const char *name, const uint8_t *hash)
{
    static const uint8_t none[TX_ID_SIZE];
    char digits[2 * TX_ID_SIZE + 1];
    hex_encode(digits, hash, TX_ID_SIZE);
    if (memcmp(hash, none, TX_ID_SIZE) != 0)
        json_set_str(value, name, digits);
}

/* What made an object may be from before this node's chain, or before another one's whose state was carried
 * over. Where it stands is told by the object's resourceVersion then. */
static void find_status(struct http_request *request, struct ledger_tx_status *out)
{
    struct ledger *ledger = request->http->server->ledger;
    struct ledger_state state;
    ledger_tx_status(ledger, request->tx_id, out);
    if (out->level != LEDGER_UNKNOWN || !request->object_rv)
        return;
    ledger_state(ledger, &state);
    if (block_time_of_rv(request->object_rv) > state.final_time_us)
        return;
    out->level = LEDGER_IRREVERSIBLE;
    out->rv = request->object_rv;
}

static bool is_irreversible(struct http_request *request)
{
    struct ledger_tx_status status;
    find_status(request, &status);
    return status.level == LEDGER_IRREVERSIBLE;
}

static void set_place(json_t *value, const struct ledger_tx_status *status)
{
    static const uint8_t none[TX_ID_SIZE];
    if (memcmp(status->block, none, TX_ID_SIZE) != 0)
        json_set_int(value, "height", (int64_t)status->height);
    set_hash(value, "block", status->block);
    if (status->rv)
        json_object_set_new(value, "resourceVersion", json_sprintf("%llu", (unsigned long long)status->rv));
}

enum MHD_Result http_tx_reply(struct http_request *request)
{
    static const char *const levels[] = {[LEDGER_UNKNOWN] = "unknown",
                                         [LEDGER_ACCEPTED] = "accepted",
                                         [LEDGER_INCLUDED] = "included",
                                         [LEDGER_IRREVERSIBLE] = "irreversible",
                                         [LEDGER_REJECTED] = "rejected"};
    struct ledger_tx_status status;
    find_status(request, &status);
    json_auto_t *value = json_object();
    json_set_str(value, "kind", "TransactionStatus");
    json_set_str(value, "apiVersion", "katena.io/v1");
    set_hash(value, "transaction", request->tx_id);
    json_set_str(value, "level", levels[status.level]);
    if (status.level == LEDGER_INCLUDED || status.level == LEDGER_IRREVERSIBLE)
        set_place(value, &status);
    set_hash(value, "replayedBy", status.replayed_by);
    if (*status.reason)
        json_set_str(value, "reason", status.reason);
    if (request->final_code == ERR_TIMEOUT)
        json_object_set_new(value, "timedOut", json_true());
    err_clear(&request->err);
    struct buf body = BUF_INIT;
    json_dump_buf(&body, value);
    return http_reply(request, MHD_HTTP_OK, "application/json", &body);
}

/* ?wait=irreversible&timeout=30s */
static enum MHD_Result run_tx(struct http_request *request)
{
    const char *wait = argument_or_empty(request, "wait");
    const char *timeout = http_argument(request, "timeout");
    int64_t timeout_us = QUERY_COMMIT_TIMEOUT_US;
    request->object_rv = 0;
    int code = *request->route.name ? find_by_id(request, request->tx_id)
                                    : find_by_object(request, request->tx_id, &request->object_rv);
    if (!code && timeout &&
        (!timefmt_duration(timeout, &timeout_us) || timeout_us > QUERY_COMMIT_TIMEOUT_MAX_US))
        code = err_set(&request->err, ERR_BAD_REQUEST, "timeout must be a duration of at most one hour");
    if (!code && *wait && strcmp(wait, "irreversible") != 0)
        code = err_set(&request->err, ERR_BAD_REQUEST, "wait takes \"irreversible\"");
    if (code)
        return http_reply_err(request);
    if (!*wait || is_irreversible(request))
        return http_tx_reply(request);
    return http_final_wait(request, request->tx_id, timeout_us) ? http_tx_reply(request) : MHD_YES;
}

static int replay(struct api_exchange *x)
{
    return replay_request_forward(x->server, x->body, &x->err) ?: exchange_success(x);
}

enum MHD_Result http_tx_run(struct http_request *request)
{
    static const struct api_endpoint replays = {"POST", "tx", "", replay, .flags = ENDPOINT_ON_THREAD};
    if (!strcmp(request->method, "GET") || !strcmp(request->method, "HEAD"))
        return run_tx(request);
    if (*request->route.name || strcmp(argument_or_empty(request, "action"), "replay") != 0)
        http_refuse_method(&request->err);
    request->endpoint = &replays;
    return http_endpoint_run(request);
}
