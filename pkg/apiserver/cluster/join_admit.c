/* See join_admit.h. */
#include "cluster/join_admit.h"

#include "admission/join_approval.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "cluster/committee_settings.h"
#include "cluster/forced_removal.h"
#include "cluster/guess_limit.h"
#include "cluster/join_exchange.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/call.h"
#include "context/cluster_keys.h"
#include "context/encryption_keys.h"
#include "katena_version.h"
#include "pki/join_secret.h"
#include "pki/rotation.h"
#include "request/local.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define NEW_TOKEN "Create a new one with `katena token create`"
#define CLAIM_TRIES 8

static bool field_is(const json_t *secret, const char *name, const char *value)
{
    mem_auto char *text = join_secret_field(secret, name);
    return strcmp(text, value) == 0;
}

/* ---- guesses of the server token ---- */

/* They belong to the process, so that they outlast a restart of its API server. */
static struct guess_limit server_guesses, agent_guesses;
static pthread_mutex_t guesses_lock = PTHREAD_MUTEX_INITIALIZER;

static uint64_t short_hash(const struct api_server *server, const void *data, size_t len)
{
    uint64_t hash[crypto_generichash_BYTES_MIN / sizeof(uint64_t)];
    crypto_generichash((uint8_t *)hash, sizeof(hash), data, len, pki_seal_key(server->pki),
                       PKI_SEAL_KEY_SIZE);
    return hash[0];
}

static struct guesser guesser_of(const struct api_server *server, const char *address, const uint8_t *key)
{
    return (struct guesser){short_hash(server, address, strlen(address)),
                            short_hash(server, key, TX_KEY_SIZE)};
}

static bool is_agent_token(const char *id)
{
    return !strcmp(id, AGENT_TOKEN_ID);
}

static int take_guess(const char *id, struct guesser who, struct err *err)
{
    pthread_mutex_lock(&guesses_lock);
    int64_t wait_s = guess_limit_take(is_agent_token(id) ? &agent_guesses : &server_guesses, who,
                                      clock_mono_us() / 1000000);
    pthread_mutex_unlock(&guesses_lock);
    if (!wait_s)
        return 0;
    return err_set(err, ERR_TOO_MANY,
                   "there were too many attempts with a wrong %s token; the next is allowed within %lld min. "
                   "A token from `katena token create` works at once",
                   is_agent_token(id) ? "agent" : "server", (long long)(wait_s + 59) / 60);
}

/* Knowing the agent token must not give further guesses of the server token. */
static void forget_guesses(const char *id, struct guesser who)
{
    pthread_mutex_lock(&guesses_lock);
    guess_limit_forget(&agent_guesses, who);
    if (!is_agent_token(id))
        guess_limit_forget(&server_guesses, who);
    pthread_mutex_unlock(&guesses_lock);
}

/* ---- the token ---- */

static bool is_granted(const struct join_token *token)
{
    return !strcmp(token->id, SERVER_TOKEN_ID) || is_agent_token(token->id);
}

static bool secret_matches(const struct api_server *server, const json_t *secret,
                           const struct join_token *token, const uint8_t *key)
{
    mem_auto char *digest = join_secret_field(secret, JOIN_TOKEN_DIGEST);
    return is_granted(token) ? server_token_granted(token, secret, key, pki_seal_key(server->pki))
                             : join_token_matches(token, digest);
}

/* Whoever does not know the secret learns nothing but that the token does not hold. */
static int check_token(const struct api_server *server, const json_t *secret, bool approved,
                       const struct join_token *token, const uint8_t *key, struct err *err)
{
    mem_auto char *until = NULL;
    if (!join_secret_is_token(secret) || !secret_matches(server, secret, token, key))
        return err_set(
            err, ERR_UNAUTHORIZED,
            "this cluster does not know the token %s: it was deleted, or was never created here. " NEW_TOKEN,
            token->id);
    if (!approved)
        return err_set(
            err, ERR_UNAUTHORIZED,
            "the creator of the token %s is not allowed to add nodes, or is no longer known. " NEW_TOKEN,
            token->id);
    if (join_secret_expired(secret, clock_wall_us(), &until))
        return err_set(err, ERR_UNAUTHORIZED, "the token %s expired at %s. " NEW_TOKEN, token->id, until);
    return 0;
}

/* A token for one node belongs to the first that comes: of two at once, the chain takes one update. */
int join_admit_claim_token(struct client *client, json_t *secret, const char *user, struct err *err)
{
    if (!field_is(secret, JOIN_TOKEN_SINGLE_USE, "true"))
        return 0;
    mem_auto char *used_by = join_secret_field(secret, JOIN_TOKEN_USED_BY);
    if (strcmp(used_by, user) == 0)
        return 0;
    if (*used_by)
        return err_set(err, ERR_UNAUTHORIZED,
                       "the token %s was for one node, and another node has already used it. " NEW_TOKEN,
                       kube_name(secret) + strlen(JOIN_TOKEN_NAME_PREFIX));
    join_secret_set_field(secret, JOIN_TOKEN_USED_BY, user);
    return client_update(client, &kube_secrets, NULL, secret, NULL, err);
}

/* *secret stays NULL when there is none. */
static int read_token(struct api_server *server, const char *id, json_t **secret, bool *approved,
                      struct err *err)
{
    mem_auto char *name = mem_printf(JOIN_TOKEN_NAME_PREFIX "%s", id);
    const struct resource_key key = {"", "secrets", JOIN_TOKEN_NAMESPACE, name};
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    int code = ops->get(snapshot, &key, &state, err);
    if (!code)
        *secret = object_parse(server, &state, err);
    if (!code && !*secret)
        code = err->code;
    if (!code)
        *approved = join_approved(server, *secret, state.tx_id);
    ops->snapshot_end(snapshot);
    return code == ERR_NOT_FOUND ? 0 : code;
}

/* A node that is refused for its data does not use the token up: it comes again with another key. */
static int use_token(struct api_server *server, struct client *client, const struct join_request *request,
                     const char *address, const json_t *restore, struct err *err)
{
    char key[2 * TX_KEY_SIZE + 1];
    hex_encode(key, request->key, sizeof(request->key));
    for (int tries = 0;; tries++) {
        json_auto_t *secret = NULL;
        bool approved = false;
        int code = read_token(server, request->token.id, &secret, &approved, err);
        if (!code)
            code = check_token(server, secret, approved, &request->token, request->key, err);
        if (!code && join_secret_is_for_agents(secret))
            code = err_set(err, ERR_UNAUTHORIZED,
                           "the token %s is for `katena agent`, and cannot make a server. " NEW_TOKEN,
                           request->token.id);
        if (!code && is_granted(&request->token))
            forget_guesses(request->token.id, guesser_of(server, address, request->key));
        if (!code && restored_check(restore, request->name, &request->data, err))
            return err->code;
        if (!code)
            code = join_admit_claim_token(client, secret, key, err);
        if (code != ERR_CONFLICT || tries == CLAIM_TRIES)
            return code;
    }
}

int join_admit_agent_token(struct api_server *server, const struct join_token *token,
                           const uint8_t key[TX_KEY_SIZE], const char *address, json_t **secret,
                           struct err *err)
{
    bool approved = false;
    int code = read_token(server, token->id, secret, &approved, err)
                   ?: check_token(server, *secret, approved, token, key, err);
    if (!code && is_granted(token))
        forget_guesses(token->id, guesser_of(server, address, key));
    return code;
}

/* ---- the exchange of the server token ---- */

static int read_server_token(struct api_server *server, const char *id, json_t **secret,
                             struct server_token_verifier *verifier, struct err *err)
{
    bool approved = false;
    int code = read_token(server, id, secret, &approved, err);
    if (code || (approved && server_token_open(verifier, *secret, pki_seal_key(server->pki))))
        return code;
    if (is_agent_token(id))
        return err_set(err, ERR_UNAVAILABLE, "this cluster has no agent token");
    return err_set(
        err, ERR_UNAVAILABLE,
        "this cluster has no server token. Set one there with `katena token rotate`, or use a token "
        "from `katena token create`");
}

int join_admit_salt(struct api_server *server, const char *id, struct buf *out, struct err *err)
{
    json_auto_t *secret = NULL;
    struct server_token_verifier verifier;
    int code = read_server_token(server, id, &secret, &verifier, err);
    if (!code)
        join_exchange_salt_encode(out, verifier.salt);
    explicit_bzero(&verifier, sizeof(verifier));
    return code;
}

int join_admit_exchange(struct api_server *server, const char *id, const struct buf *body,
                        const char *address, struct buf *out, struct err *err)
{
    json_auto_t *secret = NULL;
    struct join_exchange_request request;
    struct server_token_verifier verifier;
    struct join_token token;
    int code = join_exchange_request_decode(&request, body, err)
                   ?: read_server_token(server, id, &secret, &verifier, err);
    if (!code)
        code = pki_ca_hash(token.ca_hash, pki_ca_cert(server->pki), err)
                   ?: take_guess(id, guesser_of(server, address, request.key), err);
    if (!code) {
        log_info("join", "%s tries to join with %s token", address,
                 is_agent_token(id) ? "an agent" : "a server");
        server_token_grant(&token, secret, request.key, pki_seal_key(server->pki));
        code = join_exchange_respond(out, &request, &verifier, &token, err);
    }
    explicit_bzero(&verifier, sizeof(verifier));
    explicit_bzero(&token, sizeof(token));
    return code;
}

/* ---- the node ---- */

static struct registry_validator *load_validators(struct api_server *server, size_t *count)
{
    struct registry_validator *list = NULL;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    *count = registry_load(&list, ops, snapshot);
    ops->snapshot_end(snapshot);
    return list;
}

static int check_name(const struct join_request *request, const struct registry_validator *list, size_t count,
                      struct err *err)
{
    for (size_t i = 0; i < count; i++) {
        bool same_name = strcmp(list[i].name, request->name) == 0;
        bool same_key = memcmp(list[i].key, request->key, TX_KEY_SIZE) == 0;
        if (same_name && !same_key)
            return err_set(err, ERR_EXISTS,
                           "the cluster already has a node \"%s\" with a different key. Choose another name "
                           "with --node-name, or, if that node is permanently gone, replace it with "
                           "--replace, or remove it first: katena node remove %s",
                           request->name, request->name);
        if (same_key && !same_name)
            return err_set(err, ERR_EXISTS,
                           "the cluster knows this node's key under the name \"%s\": start it with "
                           "--node-name %s",
                           list[i].name, list[i].name);
        if (same_name && list[i].phase >= REGISTRY_LEAVING)
            return err_set(
                err, ERR_CONFLICT,
                "the node \"%s\" is being removed from the cluster: wait until it is gone, then join "
                "with a new data directory",
                request->name);
    }
    return 0;
}

/* Begins the removal of the node that has the name with another key, and has the new one wait for its end.
 * Its Node stays, and with that its labels, its pods' network and its volumes. */
static int make_way(struct api_server *server, const struct join_request *request, struct err *err)
{
    json_auto_t *nodes = nodes_list(server);
    const json_t *node, *old = NULL;
    char key[2 * TX_KEY_SIZE + 1];
    size_t i;
    hex_encode(key, request->key, sizeof(request->key));
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        if (!strcmp(json_str_or_empty(node, "name"), request->name) &&
            strcmp(json_str_or_empty(node, "key"), key) != 0)
            old = node;
    }
    if (!old)
        return 0;
    if (nodes_is_running(old))
        return err_set(err, ERR_CONFLICT, "\"%s\" is running: stop it before it is replaced", request->name);
    int code = lost_remove(server, request->name, err);
    if (code && code != ERR_NOT_FOUND) /* the removal may have ended since the list was read */
        return code;
    return err_set(err, ERR_TOO_MANY, "the old key of \"%s\" is being removed", request->name);
}

static int register_node(struct api_server *server, const struct join_request *request, struct err *err)
{
    json_auto_t *agent = agent_find(server, request->name);
    if (agent)
        return err_set(err, ERR_EXISTS,
                       "the cluster has an agent \"%s\". Choose another name with --node-name, or remove it "
                       "first: katena node remove %s",
                       request->name, request->name);
    size_t count;
    mem_auto struct registry_validator *list = load_validators(server, &count);
    int code = check_name(request, list, count, err);
    if (code)
        return code;
    mem_auto struct registry_validator *new = mem_zalloc(sizeof(*new));
    new->phase = REGISTRY_JOINING;
    snprintf(new->name, sizeof(new->name), "%s", request->name);
    memcpy(new->key, request->key, sizeof(new->key));
    memcpy(new->addresses, request->addresses, sizeof(new->addresses));
    new->address_count = request->address_count;
    new->has_bls = request->has_bls;
    new->bls = request->bls;
    new->program = request->binary; /* a voter without it would count as 0.1.0 until it has reported one */
    if (!registry_find(list, count, request->key))
        committee_settings_admit(server, request->binary.level, false);
    code = ledger_register_validator(server->ledger, new, err);
    if (!code)
        committee_settings_admit(server, request->binary.level, true);
    if (code != ERR_CONFLICT)
        return code;
    mem_auto char *why = mem_strdup(err->message);
    return err_set(err, ERR_TOO_MANY, /* whoever asks waits in line */
                   "%s. That change finishes when its node is reachable and enough voting nodes confirm it "
                   "(katena node list shows which are down); this node waits until then. If that node never "
                   "comes, remove it with katena node remove",
                   why);
}

static int check_request(struct api_server *server, const struct join_request *request, struct err *err)
{
    if (request->version != JOIN_VERSION)
        return err_set(err, ERR_CONFLICT,
                       "this node runs katena/" KATENA_VERSION
                       " and uses version %d of the join protocol; yours (%s) uses version %d. Use the same "
                       "release on both",
                       JOIN_VERSION, *request->program ? request->program : "unnamed", request->version);
    if (request->level < ledger_level(server->ledger))
        return err_set(err, ERR_CONFLICT,
                       "this cluster has finished an upgrade or uses newer features, and your release (%s) "
                       "is too old for it: use "
                       "the release of this node, katena/" KATENA_VERSION,
                       *request->program ? request->program : "unnamed");
    if (*server->cluster_domain && strverscmp(request->binary.version, "0.6") < 0)
        return err_set(err, ERR_CONFLICT,
                       "this cluster has the domain %s, which requires katena 0.6.0 or later",
                       server->cluster_domain);
    int code = 0;
    if (cluster_keys_check_settled(server, NULL))
        code =
            err_set(err, ERR_TOO_MANY, "the cluster's keys are being replaced; this node waits until then");
    if (!code && !pki_trusted_ca_by_hash(server->pki, request->token.ca_hash))
        code = err_set(err, ERR_UNAUTHORIZED, "the token belongs to another cluster. " NEW_TOKEN " here");
    if (!code &&
        !join_challenge_holds(request->challenge, pki_seal_key(server->pki), clock_wall_us() / 1000000))
        code = err_set(err, ERR_UNAUTHORIZED,
                       "the challenge has expired or belongs to another cluster: correct this machine's "
                       "clock and try again");
    if (!code && !join_request_verify(request))
        code = err_set(err, ERR_UNAUTHORIZED, "the request is not signed with the node key that it contains");
    return code;
}

static int fill_answer(struct api_server *server, json_t *restored, struct join_answer *out, struct err *err)
{
    *out = (struct join_answer){.version = JOIN_VERSION, .restored = json_incref(restored)};
    memcpy(out->chain_id, ledger_chain_id(server->ledger), sizeof(out->chain_id));
    snprintf(out->cluster_cidr, sizeof(out->cluster_cidr), "%s", server->cluster_cidr);
    snprintf(out->service_cidr, sizeof(out->service_cidr), "%s", server->service_cidr);
    snprintf(out->cluster_domain, sizeof(out->cluster_domain), "%s", server->cluster_domain);
    snprintf(out->node_port_range, sizeof(out->node_port_range), "%s", server->node_port_range);
    out->ahead_us = ledger_ahead_us(server->ledger);
    out->later_keys = encryption_keys_later(server->seal_keys);
    out->history = pki_history(server->pki);
    out->peers = load_validators(server, &out->peer_count);
    int code = pki_shared_load(&out->shared, server->pki, err);
    if (code)
        join_answer_free(out);
    return code;
}

int join_admit(struct api_server *server, const struct join_request *request, const char *address,
               struct join_answer *out, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    int code = check_request(server, request, err);
    if (code)
        return code;
    struct client *client = api_local_client(server, "system:apiserver", administrators, 1);
    json_auto_t *restored = NULL;
    code = restored_load(&restored, server->data_dir, err)
               ?: use_token(server, client, request, address, json_at(restored, "cluster"), err);
    api_local_client_free(client);
    if (!code && request->replaces)
        code = make_way(server, request, err);
    if (!code)
        code = register_node(server, request, err);
    if (!code)
        code = fill_answer(server, json_at(restored, "cluster"), out, err);
    if (code)
        log_warn("join", "%s was refused: %s", *request->name ? request->name : "a node", err->message);
    else
        log_info("join", "%s has joined the cluster", request->name);
    return code;
}
