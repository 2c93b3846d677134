/*
 * /katena/v1: the endpoints that have no equivalent in Kubernetes. Joining (join.h), the nodes of the cluster
 * as this one sees them, the chain's progress, and the status of a transaction.
 */
#include "http/http_internal.h"

#include "agents/agents.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "cluster/committee_settings.h"
#include "cluster/agent_admit.h"
#include "cluster/agent_list.h"
#include "cluster/agent_request.h"
#include "cluster/ca_rotation.h"
#include "cluster/forced_removal.h"
#include "cluster/join_admit.h"
#include "cluster/join_exchange.h"
#include "cluster/key_rotation.h"
#include "cluster/nodes.h"
#include "cluster/partition_settings.h"
#include "cluster/replay_request.h"
#include "cluster/upgrade.h"
#include "codec/json.h"
#include "http/paths/http_admin.h"
#include "http/paths/http_backups.h"
#include "http/paths/http_images.h"
#include "http/paths/http_trash.h"
#include "http/paths/http_volumes.h"
#include "pki/rotation.h"
#include "cluster/lock_voiding.h"

#include <string.h>

#define JSON_TYPE "application/json"
#define PEM_TYPE "application/x-pem-file"

bool http_katena_handles(const struct http_request *request)
{
    enum route_what what = request->route.what;
    return what == ROUTE_CA || what == ROUTE_JOIN || what == ROUTE_STATUS || what == ROUTE_NODES ||
           what == ROUTE_TX || what == ROUTE_USAGE || what == ROUTE_UPGRADE || what == ROUTE_PARTITION ||
           what == ROUTE_BACKUPS || what == ROUTE_VOLUMES || what == ROUTE_TRASH || what == ROUTE_IMAGES ||
           what == ROUTE_REVOCATIONS || what == ROUTE_POD_RANGES || what == ROUTE_COMMITTEE ||
           what == ROUTE_EXPOSURE || what == ROUTE_VOIDINGS;
}

bool http_katena_public(const struct http_request *request)
{
    return request->route.what == ROUTE_CA || request->route.what == ROUTE_JOIN ||
           request->route.what == ROUTE_LINK;
}

static bool method_is(const struct http_request *request, const char *method)
{
    return strcmp(request->method, method) == 0;
}

static enum MHD_Result reply_value(struct http_request *request, const json_t *value)
{
    struct buf body = BUF_INIT;
    json_dump_buf(&body, value);
    return http_reply(request, MHD_HTTP_OK, JSON_TYPE, &body);
}

/* ---- joining ---- */

/* ?hash= asks for the former CA that a join token names, during its overlap. */
static enum MHD_Result reply_ca(struct http_request *request)
{
    struct buf body = BUF_INIT;
    const struct pki *pki = request->http->server->pki;
    uint8_t hash[PKI_HASH_SIZE];
    bool named = hex_decode(hash, sizeof(hash), http_argument(request, "hash") ?: "");
    buf_puts(&body, (named ? pki_trusted_ca_by_hash(pki, hash) : NULL) ?: pki_ca_cert(pki));
    return http_reply(request, MHD_HTTP_OK, PEM_TYPE, &body);
}

static enum MHD_Result reply_challenge(struct http_request *request)
{
    struct buf body = BUF_INIT;
    uint8_t challenge[JOIN_CHALLENGE_SIZE];
    join_challenge_make(challenge, pki_seal_key(request->http->server->pki), clock_wall_us() / 1000000);
    join_challenge_encode(&body, challenge);
    return http_reply(request, MHD_HTTP_OK, JSON_TYPE, &body);
}

static int admit(struct http_work *work)
{
    struct http_request *request = work->request;
    mem_auto struct join_request *join = mem_zalloc(sizeof(*join));
    struct join_answer answer;
    char address[HTTP_ADDRESS_MAX];
    int code = join_request_decode(join, buf_str(&request->body), request->body.len, &request->err);
    if (!code)
        code = join_admit(request->http->server, join, http_client_address(request, address), &answer,
                          &request->err);
    explicit_bzero(&join->token, sizeof(join->token));
    if (code)
        return code;
    join_answer_encode(&work->body, &answer);
    join_answer_free(&answer);
    return 0;
}

static int admit_agent(struct http_work *work)
{
    struct http_request *request = work->request;
    char address[HTTP_ADDRESS_MAX];
    struct api_server *server = request->http->server;
    return agent_admit(server, agents_renewal_limit(server->agents), &request->body,
                       http_client_address(request, address), &work->body, &request->err);
}

/* The ID of the token whose exchange the path names; NULL: none. */
static const char *exchanged_token(const struct http_request *request)
{
    if (!strcmp(request->route.name, JOIN_EXCHANGE_NAME))
        return SERVER_TOKEN_ID;
    return !strcmp(request->route.name, JOIN_AGENT_EXCHANGE_NAME) ? AGENT_TOKEN_ID : NULL;
}

static int get_salt(struct http_work *work)
{
    return join_admit_salt(work->request->http->server, exchanged_token(work->request), &work->body,
                           &work->request->err);
}

static int exchange_token(struct http_work *work)
{
    struct http_request *request = work->request;
    char address[HTTP_ADDRESS_MAX];
    return join_admit_exchange(request->http->server, exchanged_token(request), &request->body,
                               http_client_address(request, address), &work->body, &request->err);
}

/* ---- nodes ---- */

static enum MHD_Result reply_nodes(struct http_request *request)
{
    const char *name = request->route.name;
    json_auto_t *list = nodes_list(request->http->server);
    agent_list_add(request->http->server, list);
    if (!*name)
        return reply_value(request, list);
    json_array_extend(json_at(list, "items"), json_at(list, "agents"));
    size_t i;
    const json_t *node;
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        if (strcmp(json_str_or_empty(node, "name"), name) == 0)
            return reply_value(request, node);
    }
    err_set(&request->err, ERR_NOT_FOUND, "the cluster has no node \"%s\"; see katena node list", name);
    return http_reply_err(request);
}

static void put_success(struct buf *body)
{
    buf_puts(body, "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"metadata\":{},\"status\":\"Success\"}");
}

static int remove_node(struct http_work *work)
{
    struct http_request *request = work->request;
    const char *force = http_argument(request, "force");
    if (force && strcmp(force, "true") != 0 && strcmp(force, "false") != 0)
        return err_set(&request->err, ERR_BAD_REQUEST, "force must be true or false");
    int code = force && *force == 't'
                   ? lost_remove(request->http->server, request->route.name, &request->err)
                   : nodes_remove(request->http->server, request->route.name, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

static int rotate_node(struct http_work *work)
{
    struct http_request *request = work->request;
    int code = nodes_rotate(request->http->server, request->route.name, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

static int rotate_sealing_key(struct http_work *work)
{
    struct http_request *request = work->request;
    int code = key_rotation_run(request->http->server, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

static int rotate_ca(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    json_auto_t *body = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    return ca_rotation_request(request->http->server, &user, body, &work->body, &request->err);
}

static int confirm_voiding(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *body = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL),
                *result = NULL;
    int code = lock_voiding_confirm(request->http->server, body, &result, &request->err);
    if (!code)
        json_dump_buf(&work->body, result);
    return code;
}

static int finish_upgrade(struct http_work *work)
{
    struct http_request *request = work->request;
    int code = upgrade_finish(request->http->server, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

/* ---- the partition policy ---- */

static int get_partition(struct http_work *work)
{
    json_auto_t *status = NULL;
    int code = partition_settings_status(work->request->http->server, &status, &work->request->err);
    if (!code)
        json_dump_buf(&work->body, status);
    return code;
}

static int change_partition(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *change = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    int code = partition_settings_change(request->http->server, change, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

/* ---- the committee ---- */

static int change_committee(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *change = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    int code = committee_settings_change(request->http->server, change, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

/* ---- transactions ---- */

static int replay_txs(struct http_work *work)
{
    struct http_request *request = work->request;
    int code = replay_request_forward(request->http->server, &request->body, &request->err);
    if (!code)
        put_success(&work->body);
    return code;
}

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

static enum MHD_Result reply_tx(struct http_request *request)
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
    return reply_value(request, value);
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
        return reply_tx(request);
    return http_final_wait(request, request->tx_id, timeout_us) ? reply_tx(request) : MHD_YES;
}

enum MHD_Result http_katena_resume(struct http_request *request)
{
    return reply_tx(request);
}

/* ---- all of them ---- */

static enum MHD_Result run_get(struct http_request *request)
{
    json_auto_t *value = NULL;
    switch (request->route.what) {
    case ROUTE_CA:
        return reply_ca(request);
    case ROUTE_JOIN:
        return *request->route.name ? http_work_run(request, get_salt) : reply_challenge(request);
    case ROUTE_NODES:
        return reply_nodes(request);
    case ROUTE_UPGRADE:
        value = upgrade_status(request->http->server);
        return reply_value(request, value);
    case ROUTE_BACKUPS:
        return http_work_run(request, http_backups_get);
    case ROUTE_COMMITTEE:
        value = committee_settings_status(request->http->server);
        return reply_value(request, value);
    case ROUTE_PARTITION:
        return http_work_run(request, get_partition);
    case ROUTE_VOLUMES:
        return http_work_run(request, http_volumes_diff);
    case ROUTE_TRASH:
        return http_work_run(request, http_trash_list);
    case ROUTE_REVOCATIONS:
        return http_work_run(request, http_revocations_list);
    case ROUTE_EXPOSURE:
        return http_work_run(request, http_exposure_get);
    case ROUTE_POD_RANGES:
        return http_work_run(request, http_pod_ranges_list);
    case ROUTE_IMAGES:
        return http_work_run(request, http_images_list);
    case ROUTE_USAGE:
        return http_work_run(request, http_usage_own);
    case ROUTE_STATUS:
        value = nodes_status(request->http->server);
        json_object_set_new(value, "keyRotation", ca_rotation_status(request->http->server));
        return reply_value(request, value);
    default:
        return run_tx(request);
    }
}

enum MHD_Result http_katena_run(struct http_request *request)
{
    const struct route *route = &request->route;
    if (route->what == ROUTE_JOIN && !strcmp(route->name, AGENT_JOIN_NAME) && method_is(request, "POST"))
        return http_work_run(request, admit_agent);
    if (route->what == ROUTE_JOIN && *route->name && !exchanged_token(request)) {
        err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
        return http_reply_err(request);
    }
    if (route->what != ROUTE_VOIDINGS && (method_is(request, "GET") || method_is(request, "HEAD")))
        return run_get(request);
    if (route->what == ROUTE_JOIN && method_is(request, "POST"))
        return http_work_run(request, *route->name ? exchange_token : admit);
    if (route->what == ROUTE_NODES && *route->name && method_is(request, "DELETE"))
        return http_work_run(request, remove_node);
    if (route->what == ROUTE_NODES && *route->name && method_is(request, "POST") &&
        !strcmp(argument_or_empty(request, "action"), "rotate-keys"))
        return http_work_run(request, rotate_node);
    if (route->what == ROUTE_NODES && !*route->name && method_is(request, "POST") &&
        !strcmp(argument_or_empty(request, "action"), "rotate-sealing-key"))
        return http_work_run(request, rotate_sealing_key);
    if (route->what == ROUTE_NODES && !*route->name && method_is(request, "POST") &&
        !strcmp(argument_or_empty(request, "action"), "rotate-ca"))
        return http_work_run(request, rotate_ca);
    if (route->what == ROUTE_TX && !*route->name && method_is(request, "POST") &&
        !strcmp(argument_or_empty(request, "action"), "replay"))
        return http_work_run(request, replay_txs);
    if (route->what == ROUTE_UPGRADE && method_is(request, "POST") &&
        !strcmp(argument_or_empty(request, "action"), "finish"))
        return http_work_run(request, finish_upgrade);
    if (route->what == ROUTE_BACKUPS && method_is(request, "POST"))
        return http_work_run(request, http_backups_post);
    if (route->what == ROUTE_COMMITTEE && method_is(request, "POST"))
        return http_work_run(request, change_committee);
    if (route->what == ROUTE_PARTITION && method_is(request, "POST"))
        return http_work_run(request, change_partition);
    if (route->what == ROUTE_TRASH && method_is(request, "DELETE"))
        return http_work_run(request, http_trash_purge);
    if (route->what == ROUTE_REVOCATIONS && method_is(request, "POST"))
        return http_work_run(request, http_revocations_add);
    if (route->what == ROUTE_VOIDINGS && method_is(request, "POST"))
        return http_work_run(request, confirm_voiding);
    if (route->what == ROUTE_POD_RANGES && method_is(request, "POST"))
        return http_work_run(request, http_pod_ranges_add);
    if (route->what == ROUTE_IMAGES && method_is(request, "POST"))
        return http_work_run(request, http_images_change);
    err_set(&request->err, ERR_METHOD, "the server does not allow this method on the requested resource");
    return http_reply_err(request);
}
