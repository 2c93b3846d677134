/*
 * See nodes.h. Membership comes from the chain, voting status from the ledger, and reachability from the peer
 * manager.
 */
#include "cluster/nodes.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blob/bandwidth.h"
#include "codec/json.h"
#include "ledger/quorum.h"
#include "context/cluster_keys.h"
#include "pki/server_token.h"
#include "peer/peer.h"
#include "request/quorum.h"
#include "validator/registry.h"

#include <stdlib.h>
#include <string.h>

struct view {
    struct registry_validator *registered;
    size_t registered_count;
    struct ledger_validator *acting;
    size_t acting_count;
    struct peer_info *peers;
    size_t peer_count;
    struct ledger_state state;
    uint64_t highest; /* block that anybody is known to have */
};

static void view_take(struct view *view, struct api_server *server)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    *view = (struct view){.registered = NULL};
    view->registered_count = registry_load(&view->registered, ops, snapshot);
    ops->snapshot_end(snapshot);
    view->acting = mem_alloc(REGISTRY_MAX * sizeof(*view->acting));
    view->acting_count = ledger_validators(server->ledger, view->acting, REGISTRY_MAX);
    if (view->acting_count > REGISTRY_MAX)
        view->acting_count = REGISTRY_MAX;
    ledger_state(server->ledger, &view->state);
    view->highest =
        view->state.behind > view->state.head_height ? view->state.behind : view->state.head_height;
    for (size_t i = 0; i < view->acting_count; i++)
        if (view->acting[i].head_height > view->highest)
            view->highest = view->acting[i].head_height;
    view->peers = mem_alloc(REGISTRY_MAX * sizeof(*view->peers));
    pthread_rwlock_rdlock(&server->peers_lock);
    if (server->peers)
        view->peer_count = peers_list(server->peers, view->peers, REGISTRY_MAX);
    pthread_rwlock_unlock(&server->peers_lock);
    if (view->peer_count > REGISTRY_MAX)
        view->peer_count = REGISTRY_MAX;
}

static void view_free(struct view *view)
{
    free(view->registered);
    free(view->acting);
    free(view->peers);
}

static const struct ledger_validator *find_acting(const struct view *view, const uint8_t *key)
{
    for (size_t i = 0; i < view->acting_count; i++)
        if (memcmp(view->acting[i].key, key, TX_KEY_SIZE) == 0)
            return &view->acting[i];
    return NULL;
}

static const struct peer_info *find_peer(const struct view *view, const uint8_t *key)
{
    for (size_t i = 0; i < view->peer_count; i++)
        if (memcmp(view->peers[i].key, key, TX_KEY_SIZE) == 0)
            return &view->peers[i];
    return NULL;
}

static void set_bool(json_t *value, const char *name, bool on)
{
    json_object_set_new(value, name, json_boolean(on));
}

static void set_hex(json_t *value, const char *name, const uint8_t *bytes, size_t len)
{
    mem_auto char *digits = mem_alloc(2 * len + 1);
    hex_encode(digits, bytes, len);
    json_set_str(value, name, digits);
}

static void put_acting(json_t *node, const struct ledger_validator *v, const struct view *view)
{
    set_bool(node, "self", v && v->self);
    set_bool(node, "live", v && v->live);
    if (v && v->given_up)
        set_bool(node, "diskFailing", true);
    set_bool(node, "acting", v && v->acting);
    set_bool(node, "producer", v && v->producer);
    set_bool(node, "equivocated", v && v->equivocated);
    uint64_t height = !v ? 0 : v->self ? view->state.head_height : v->head_height;
    json_set_int(node, "headHeight", (int64_t)height);
    json_set_int(node, "behind", (int64_t)(view->highest - height));
}

static void put_peer(json_t *node, const struct peer_info *peer)
{
    char since[TIMEFMT_MAX];
    set_bool(node, "connected", peer && peer->connected);
    if (!peer)
        return;
    json_set_int(node, "faults", peer->faults);
    set_bool(node, "tunnel", peer->way == PEER_WAY_TUNNEL);
    if (peer->metered)
        json_set_str(node, "metered", peer->cannot_meter ? "Unsupported" : "Enabled");
    if (peer->indirect) {
        set_bool(node, "indirect", true);
        set_bool(node, "unresponsive", peer->unresponsive);
        json_object_del(node, "headHeight"); /* unknown */
        json_object_del(node, "behind");
    } else if (peer->connected) {
        json_set_int(node, "clockOffsetUs", peer->clock_offset_us);
        json_set_int(node, "roundTripUs", peer->round_trip_us);
    }
    json_set_int(node, "bytesReceived", (int64_t)peer->bytes_in);
    json_set_int(node, "bytesSent", (int64_t)peer->bytes_out);
    if (*peer->address)
        json_set_str(node, "address", peer->address);
    if (peer->since_us > 0) {
        timefmt_seconds(since, peer->since_us / 1000000);
        json_set_str(node, peer->connected ? "connectedSince" : "lastSeen", since);
    }
    if (*peer->last_error)
        json_set_str(node, "lastError", peer->last_error);
    if (peer->clone_seen_us > 0) {
        timefmt_seconds(since, peer->clone_seen_us / 1000000);
        json_object_set_new(node, "clone",
                            json_pack("{ss ss}", "address", peer->clone_address, "lastSeen", since));
    }
    set_bool(node, "refused", peer->refused_until_us > clock_wall_us());
}

/* As its process says, when it can be reached: the chain may still have what a later program said. */
static void put_program(json_t *node, const struct registry_validator *v, const struct peer_info *peer)
{
    json_t *program = peer && peer->connected && !peer->says_program ? NULL : program_dump(&v->program);
    if (program)
        json_object_set_new(node, "program", program);
}

static json_t *registered_node(const struct view *view, const struct registry_validator *v)
{
    json_t *node = json_object();
    json_set_str(node, "name", v->name);
    set_hex(node, "key", v->key, TX_KEY_SIZE);
    json_set_str(node, "phase", registry_phase_name(v->phase));
    if (v->seat != SEAT_VOTER)
        json_set_str(node, "seat", registry_seat_name(v->seat));
    put_acting(node, find_acting(view, v->key), view);
    json_t *addresses = json_array_ensure(node, "addresses");
    for (size_t i = 0; i < v->address_count; i++)
        json_array_append_new(addresses, json_string(v->addresses[i]));
    put_peer(node, find_peer(view, v->key));
    put_program(node, v, find_peer(view, v->key));
    return node;
}

/* A chain whose registry is empty has one validator, the producer of its genesis. */
static json_t *only_node(const struct view *view, const struct api_server *server)
{
    json_t *node = json_object();
    json_set_str(node, "name", server->node_name);
    set_hex(node, "key", ledger_node_public(server->ledger), TX_KEY_SIZE);
    json_set_str(node, "phase", "Acting");
    put_acting(node, find_acting(view, ledger_node_public(server->ledger)), view);
    set_bool(node, "self", true);
    set_bool(node, "live", true);
    json_array_ensure(node, "addresses");
    return node;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct registry_validator *)a)->name, ((const struct registry_validator *)b)->name);
}

json_t *nodes_list(struct api_server *server)
{
    struct view view;
    view_take(&view, server);
    if (view.registered_count)
        qsort(view.registered, view.registered_count, sizeof(*view.registered), by_name);
    json_t *list = json_object();
    json_set_str(list, "kind", "NodeStatusList");
    json_set_str(list, "apiVersion", "katena.io/v1");
    json_t *items = json_array_ensure(list, "items");
    for (size_t i = 0; i < view.registered_count; i++)
        json_array_append_new(items, registered_node(&view, &view.registered[i]));
    if (!view.registered_count)
        json_array_append_new(items, only_node(&view, server));
    view_free(&view);
    return list;
}

/* What a token and its user need: the CA's hash, and where the API is. */
static void put_server(json_t *value, const struct api_server *server)
{
    uint8_t hash[PKI_HASH_SIZE];
    bool anywhere = ip_is_any(server->bind_address);
    const char *host =
        anywhere && server->advertise_address ? server->advertise_address : server->bind_address;
    mem_auto char *address = ip_with_port(host, server->port);
    json_object_set_new(value, "server", json_sprintf("https://%s", address));
    if (pki_ca_hash(hash, pki_ca_cert(server->pki), NULL) == 0)
        set_hex(value, "caHash", hash, sizeof(hash));
    uint8_t key[SERVER_TOKEN_KEY_SIZE];
    server_token_public_key(key, pki_seal_key(server->pki));
    set_hex(value, "serverTokenKey", key, sizeof(key));
}

json_t *nodes_status(struct api_server *server)
{
    struct view view;
    size_t live = 0;
    view_take(&view, server);
    for (size_t i = 0; i < view.acting_count; i++)
        live += view.acting[i].live;
    const struct ledger_state *state = &view.state;
    json_t *value = json_object();
    json_set_str(value, "kind", "ChainStatus");
    json_set_str(value, "apiVersion", "katena.io/v1");
    json_set_str(value, "node", server->node_name);
    put_server(value, server);
    set_hex(value, "chain", ledger_chain_id(server->ledger), TX_ID_SIZE);
    json_set_int(value, "head", (int64_t)state->head_height);
    set_hex(value, "headHash", state->head_hash, TX_ID_SIZE);
    json_set_int(value, "final", (int64_t)state->final_height);
    set_hex(value, "finalHash", state->final_hash, TX_ID_SIZE);
    json_set_int(value, "headTimeUs", state->head_time_us);
    json_set_int(value, "finalTimeUs", state->final_time_us);
    json_set_int(value, "pending", (int64_t)state->pending);
    json_set_int(value, "orphans", (int64_t)state->orphans);
    json_set_int(value, "behind", (int64_t)state->behind);
    set_bool(value, "switching", state->switching);
    json_set_int(value, "validators", view.registered_count ? (int64_t)view.registered_count : 1);
    json_set_int(value, "quorum", state->quorum);
    json_set_int(value, "live", live ? (int64_t)live : 1);
    const struct ledger_reach reach = ledger_reach(server->ledger);
    if (reach.committee)
        json_object_set_new(value, "committee",
                            json_pack("{sI sI}", "voters", (json_int_t)reach.voters, "live",
                                      (json_int_t)reach.voters_reachable));
    view_free(&view);
    return value;
}

bool nodes_is_running(const json_t *node)
{
    return json_bool_at(node, "live") || json_bool_at(node, "connected");
}

bool nodes_is_leaving(const json_t *node)
{
    const char *phase = json_str_or_empty(node, "phase");
    return !strcmp(phase, "Leaving") || !strcmp(phase, "Lost");
}

bool nodes_has_seat(const json_t *node, enum registry_seat seat)
{
    return !strcmp(json_str(node, "seat") ?: registry_seat_name(SEAT_VOTER), registry_seat_name(seat));
}

int nodes_remove(struct api_server *server, const char *name, struct err *err)
{
    size_t i, others = 0;
    const json_t *node;
    bool found = false;
    json_auto_t *list = nodes_list(server);
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        bool this = strcmp(json_str_or_empty(node, "name"), name) == 0;
        found |= this;
        others += !this && !nodes_is_leaving(node);
    }
    if (!found)
        return err_set(err, ERR_NOT_FOUND, "the cluster has no node \"%s\"; see katena node list", name);
    if (!others)
        return err_set(err, ERR_CONFLICT, "\"%s\" is the only node of the cluster, so it cannot be removed",
                       name);
    return ledger_remove_validator(server->ledger, name, err);
}

int nodes_rotate(struct api_server *server, const char *name, struct err *err)
{
    if (strcmp(name, server->node_name) != 0)
        return err_set(err, ERR_BAD_REQUEST,
                       "a node can only rotate its own key, and this node is \"%s\". Send the request to "
                       "\"%s\" itself, for example by running the command there with --data-dir",
                       server->node_name, name);
    if (cluster_keys_check_settled(server, err))
        return ERR_CONFLICT;
    pthread_rwlock_rdlock(&server->peers_lock);
    int code = server->rotate ? server->rotate(server->rotate_arg, err)
                              : err_set(err, ERR_UNAVAILABLE, "this node is starting or stopping");
    pthread_rwlock_unlock(&server->peers_lock);
    return code;
}

/* ---- metrics ---- */

static void put_gauge(struct buf *out, const char *name, const char *help, uint64_t value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s gauge\n%s %llu\n", name, help, name, name,
               (unsigned long long)value);
}

void nodes_metrics(struct api_server *server, struct buf *out)
{
    json_auto_t *status = nodes_status(server);
    put_gauge(out, "katena_chain_head_height", "Height of the newest block.",
              (uint64_t)json_int_or(0, status, "head"));
    put_gauge(out, "katena_chain_final_height", "Height of the newest irreversible block.",
              (uint64_t)json_int_or(0, status, "final"));
    put_gauge(out, "katena_chain_behind",
              "Height of the newest block that this node knows of but does not have; 0 if there is none.",
              (uint64_t)json_int_or(0, status, "behind"));
    put_gauge(out, "katena_chain_pending_transactions", "Transactions that wait for a block.",
              (uint64_t)json_int_or(0, status, "pending"));
    put_gauge(out, "katena_chain_orphans", "Rolled-back transactions that wait to be replayed.",
              (uint64_t)json_int_or(0, status, "orphans"));
    put_gauge(out, "katena_validators", "Nodes that are members of the cluster.",
              (uint64_t)json_int_or(0, status, "validators"));
    put_gauge(out, "katena_validators_live",
              "Member nodes that are reachable from this node, including itself.",
              (uint64_t)json_int_or(0, status, "live"));
    quorum_metrics(server, out);
    bandwidth_metrics(server->neighbours, out);
    pthread_rwlock_rdlock(&server->peers_lock);
    if (server->peers)
        peers_metrics(server->peers, out);
    pthread_rwlock_unlock(&server->peers_lock);
}
