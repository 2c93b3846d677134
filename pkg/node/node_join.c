/* See node_join.h. */
#include "node/node_join.h"
#include "node/node_peers.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/dir.h"
#include "cluster/join.h"
#include "cluster/join_exchange.h"
#include "codec/json.h"
#include "context/encryption_keys.h"
#include "https/https.h"
#include "katena_version.h"
#include "ledger/node_key.h"
#include "node/node_join_internal.h"
#include "object/registry.h"
#include "pki/rotation.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_PORT "6443"
#define ANSWER_MAX (8 << 20)
#define CONNECT_TIMEOUT_MS 5000
#define ANSWER_TIMEOUT_MS 60000
#define PATIENCE_US 10000000 /* while nobody answers: nodes that start together wait for each other */
#define FIRST_NODE_PATIENCE_US 120000000 /* a server token can be handed out before the cluster exists */
#define AGAIN_US 300000
#define WARNING_INTERVAL_US 5000000
#define PROBE_TIMEOUT_MS 2000
#define PEM_BEGIN "-----BEGIN"
#define OTHER_CLUSTER                                                                                 \
    "the data in %s belongs to a different cluster than %s. Choose another --data-dir, or move that " \
    "directory away"

/* ---- HTTP ---- */

/* The words of a refusal, which are meant for whoever starts this node. */
static int refusal(const struct joiner *joiner, const struct join_server *server, struct err *err)
{
    int status = joiner->heard.status;
    json_auto_t *value = json_parse(buf_str(&joiner->heard.body), joiner->heard.body.len, NULL);
    const char *message = json_str_or_empty(value, "message");
    int code = status == 401                   ? ERR_UNAUTHORIZED
               : status == 409                 ? ERR_CONFLICT
               : status == 429                 ? ERR_TOO_MANY
               : status >= 400 && status < 500 ? ERR_BAD_REQUEST
                                               : ERR_UNAVAILABLE;
    if (status == 404 && value && joiner->as_agent)
        return err_set(
            err, ERR_BAD_REQUEST,
            "https://%s:%s does not support agents: upgrade all servers to katena 0.9.0 or later, and "
            "run `katena upgrade finish`",
            server->host, server->port);
    if (status == 404 || !value)
        return err_set(
            err, ERR_BAD_REQUEST,
            "https://%s:%s responded with status %d: it is not a katena node, or it is too old to be joined",
            server->host, server->port, status);
    return err_set(err, code, "https://%s:%s: %s", server->host, server->port,
                   *message ? message : "refused without a reason");
}

/* A server is known by the CA's signature, not by a name: whatever name or address leads to a node will do,
 * and only nodes have such certificates for serving. */
static int trust(struct joiner *joiner, const char *ca, struct err *err)
{
    struct https_options options = {.trust = ca ? HTTPS_TRUST_CA : HTTPS_TRUST_ANYBODY, .ca.text = ca};
    https_close(joiner->https);
    free(joiner->ca);
    joiner->ca = mem_strdup(ca);
    return https_open(&joiner->https, &options, err);
}

int joiner_ask(struct joiner *joiner, const struct join_server *server, const char *path,
               const struct buf *post, struct err *err)
{
    mem_auto char *url = mem_printf("https://%s:%s%s", server->host, server->port, path);
    struct https_request request = {.url = url,
                                    .address = server->address,
                                    .body = post,
                                    .timeout_ms = joiner->probes ? PROBE_TIMEOUT_MS : ANSWER_TIMEOUT_MS,
                                    .connect_timeout_ms =
                                        joiner->probes ? PROBE_TIMEOUT_MS : CONNECT_TIMEOUT_MS,
                                    .answer_max = ANSWER_MAX};
    struct err why;
    joiner->heard.status = 0;
    int code = https_do(joiner->https, &request, &joiner->heard, &why);
    /* For its name a node may show a certificate of another CA (pki/own_cert.h). */
    mem_auto char *nameless = mem_printf("https://%s%s", server->address, path);
    request.url = nameless;
    if (code == ERR_UNAVAILABLE && joiner->ca && strcmp(url, nameless) != 0)
        code = https_do(joiner->https, &request, &joiner->heard, &why);
    if (code)
        return err_set(err, ERR_UNAVAILABLE, "cannot reach https://%s:%s: %s", server->host, server->port,
                       why.message);
    return joiner->heard.status == 200 ? 0 : refusal(joiner, server, err);
}

/* ---- the server token ---- */

static int hash_server_token(struct joiner *joiner, const struct join_server *server, const char *path,
                             struct err *err)
{
    uint8_t salt[SERVER_TOKEN_SALT_SIZE];
    int code = joiner_ask(joiner, server, path, NULL, err);
    int status = joiner->heard.status;
    if (!joiner->as_agent && (status == 401 || status == 403 || status == 404))
        return err_set(
            err, ERR_BAD_REQUEST,
            "https://%s:%s runs a release before 0.6.0, which has no server tokens: upgrade it, or use "
            "a token from `katena token create`",
            server->host, server->port);
    if (code)
        return code;
    if (join_exchange_salt_decode(salt, &joiner->heard.body, err))
        return err_wrap(err, "https://%s:%s", server->host, server->port);
    if (joiner->has_verifier && !memcmp(salt, joiner->verifier.salt, sizeof(salt)))
        return 0;
    memcpy(joiner->verifier.salt, salt, sizeof(salt));
    code = server_token_hash(&joiner->verifier, joiner->server_token, err);
    joiner->has_verifier = !code;
    return code;
}

/* Afterwards the joiner has a join token, and the CA that it has pinned is the cluster's. */
static int exchange_server_token(struct joiner *joiner, const struct join_server *server, const char *path,
                                 struct err *err)
{
    struct join_exchange exchange;
    buf_auto struct buf request = BUF_INIT;
    int code = hash_server_token(joiner, server, path, err);
    if (code)
        return code;
    join_exchange_begin(&exchange, &request, &joiner->verifier, joiner->token.ca_hash,
                        joiner->secret_key + NODE_KEY_SIZE - TX_KEY_SIZE);
    code = joiner_ask(joiner, server, path, &request, err);
    joiner->mismatched = !code && !join_exchange_finish(&exchange, &joiner->heard.body, &joiner->token);
    explicit_bzero(&exchange, sizeof(exchange));
    if (joiner->mismatched)
        return err_set(
            err, ERR_UNAUTHORIZED,
            "the token is not the server token of the cluster at https://%s:%s. Check the token and the "
            "address, or use a token from `katena token create`",
            server->host, server->port);
    return code;
}

/* The secret of an agent is the agent token or, as in k3s, the server token. */
static int exchange_either_token(struct joiner *joiner, const struct join_server *server, struct err *err)
{
    joiner->mismatched = false;
    int code = exchange_server_token(joiner, server, JOIN_AGENT_EXCHANGE_PATH, err);
    if (!code)
        memcpy(joiner->token.id, AGENT_TOKEN_ID, sizeof(joiner->token.id));
    bool mismatched = joiner->mismatched, has_none = joiner->heard.status == 503;
    if (!mismatched && !has_none)
        return code;
    code = exchange_server_token(joiner, server, JOIN_EXCHANGE_PATH, err);
    joiner->mismatched = code && (mismatched || joiner->mismatched);
    if (!joiner->mismatched)
        return code;
    return err_set(
        err, ERR_UNAUTHORIZED,
        "the cluster at https://%s:%s does not accept the token as its agent token or server token. "
        "Check the token and the address, or use a token from `katena token create --agent`",
        server->host, server->port);
}

/* ---- the three questions ---- */

/* Only the first certificate is hashed, so no further one may be trusted with it. */
static bool is_one_certificate(const char *pem)
{
    const char *first = strstr(pem, PEM_BEGIN);
    return first && !strstr(first + 1, PEM_BEGIN);
}

static int pin_ca(struct joiner *joiner, const struct join_server *server, struct err *err)
{
    uint8_t hash[PKI_HASH_SIZE];
    char digits[2 * PKI_HASH_SIZE + 1];
    hex_encode(digits, joiner->token.ca_hash, PKI_HASH_SIZE);
    mem_auto char *path =
        mem_printf(JOIN_CA_PATH "%s%s", *joiner->token.id ? "?hash=" : "", *joiner->token.id ? digits : "");
    int code = trust(joiner, NULL, err);
    if (!code)
        code = joiner_ask(joiner, server, path, NULL, err);
    if (code)
        return code;
    if (!is_one_certificate(buf_str(&joiner->heard.body)) ||
        pki_ca_hash(hash, buf_str(&joiner->heard.body), NULL))
        return err_set(err, ERR_BAD_REQUEST,
                       "https://%s:%s responded, but not with the CA of a katena cluster", server->host,
                       server->port);
    if (joiner->renews || (joiner->server_token && !*joiner->token.id)) /* a later step proves it */
        memcpy(joiner->token.ca_hash, hash, sizeof(hash));
    if (memcmp(hash, joiner->token.ca_hash, sizeof(hash)) != 0)
        return err_set(
            err, ERR_CONFLICT,
            "https://%s:%s does not belong to the cluster that the token is for: it has a different CA. "
            "Check the address; if the cluster was recreated or its CA replaced, create a new token there",
            server->host, server->port);
    return trust(joiner, buf_str(&joiner->heard.body), err);
}

void node_describe_program(struct program *out)
{
    out->level = out->lowest_level = PROGRAM_LEVEL;
    snprintf(out->version, sizeof(out->version), "%s", KATENA_VERSION);
    for (size_t i = 0; i < registry_count(); i++) {
        const struct schema_kind *kind = registry_at(i);
        bool told = kind->virtual_ || kind->stored || program_add_kind(out, kind->group, kind->plural);
        assert(told);
    }
}

static int fill_request(struct joiner *joiner, struct join_request *request, const char *const *addresses,
                        struct err *err)
{
    request->version = JOIN_VERSION;
    request->token = joiner->token;
    snprintf(request->program, sizeof(request->program), "katena/" KATENA_VERSION);
    request->replaces = joiner->options->replaces;
    request->data = joiner->data;
    request->level = PROGRAM_LEVEL;
    node_describe_program(&request->binary);
    snprintf(request->name, sizeof(request->name), "%s", joiner->options->name);
    memcpy(request->key, joiner->secret_key + NODE_KEY_SIZE - TX_KEY_SIZE, TX_KEY_SIZE);
    request->has_bls = bls_require(NULL) == 0;
    if (request->has_bls)
        bls_identity_make(&request->bls, joiner->secret_key);
    for (; addresses && *addresses && request->address_count < REGISTRY_ADDRESSES_MAX; addresses++)
        snprintf(request->addresses[request->address_count++], REGISTRY_ADDRESS_MAX, "%s", *addresses);
    int code =
        join_challenge_decode(request->challenge, buf_str(&joiner->heard.body), joiner->heard.body.len, err);
    if (!code)
        join_request_sign(request, joiner->secret_key);
    return code;
}

static int join_at(struct joiner *joiner, const struct join_server *server, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto struct join_request *request = mem_zalloc(sizeof(*request));
    int code = pin_ca(joiner, server, err);
    if (joiner->probes)
        return code;
    if (!code && !*joiner->token.id && !joiner->renews)
        code = joiner->as_agent ? exchange_either_token(joiner, server, err)
                                : exchange_server_token(joiner, server, JOIN_EXCHANGE_PATH, err);
    if (!code)
        code = joiner_ask(joiner, server, JOIN_PATH, NULL, err);
    if (joiner->as_agent)
        return code ?: joiner->as_agent(joiner, server, err);
    if (!code && (code = fill_request(joiner, request, joiner->options->addresses, err)) != 0)
        return err_wrap(err, "https://%s:%s: use the same release on both", server->host, server->port);
    if (code)
        return code;
    join_request_encode(&text, request);
    code = joiner_ask(joiner, server, JOIN_PATH, &text, err);
    explicit_bzero(text.data, text.len);
    explicit_bzero(&request->token, sizeof(request->token));
    if (!code && (code = join_answer_decode(&joiner->answer, buf_str(&joiner->heard.body),
                                            joiner->heard.body.len, err)) != 0)
        err_wrap(err, "https://%s:%s", server->host, server->port);
    if (joiner->heard.body.data)
        explicit_bzero(joiner->heard.body.data, joiner->heard.body.cap);
    return code;
}

/* ---- which servers ---- */

/* "https://HOST:PORT" or HOST, with [] around IPv6. */
static int parse_server(struct join_server *out, const char *text, struct err *err)
{
    static const char scheme[] = "https://";
    const char *p = strncmp(text, scheme, sizeof(scheme) - 1) == 0 ? text + sizeof(scheme) - 1 : text;
    size_t len = strcspn(p, "/");
    const char *rest = p + len;
    const char *close = *p == '[' ? memchr(p, ']', len) : NULL;
    const char *colon = close ? close + 1 : memchr(p, ':', len);
    size_t host = colon && colon < rest && *colon == ':' ? (size_t)(colon - p) : len;
    *out = (struct join_server){.host = ""};
    snprintf(out->port, sizeof(out->port), "%s", DEFAULT_PORT);
    if (host < len)
        snprintf(out->port, sizeof(out->port), "%.*s", (int)(len - host - 1), p + host + 1);
    bool port_fine = *out->port && out->port[strspn(out->port, "0123456789")] == '\0' &&
                     atoi(out->port) > 0 && atoi(out->port) < 65536;
    if (strstr(text, "://") && p == text)
        return err_set(err, ERR_INVALID, "--join takes https://HOST:PORT, not \"%s\"", text);
    if (!host || host >= sizeof(out->host) || !port_fine || strcmp(rest, "/") > 0)
        return err_set(err, ERR_INVALID,
                       "--join takes https://HOST:PORT, or several separated by commas, not \"%s\"", text);
    memcpy(out->host, p, host);
    return 0;
}

static void set_address(struct join_server *server, const struct addrinfo *info)
{
    char ip[64] = "";
    getnameinfo(info->ai_addr, info->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST);
    snprintf(server->address, sizeof(server->address), info->ai_family == AF_INET6 ? "[%s]:%s" : "%s:%s", ip,
             server->port);
}

/* Tries all addresses of one server, looked up anew. Only a server that said no ends the search. */
static int try_server(struct joiner *joiner, const char *text, bool *refused, struct err *err)
{
    struct join_server server;
    char name[JOIN_HOST_MAX];
    int code = parse_server(&server, text, err);
    *refused = code != 0;
    if (code)
        return code;
    bool bracketed = server.host[0] == '[';
    snprintf(name, sizeof(name), "%.*s", (int)(strlen(server.host) - (bracketed ? 2 : 0)),
             server.host + (bracketed ? 1 : 0));
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *info = NULL;
    joiner->heard.status = 0;
    int rc = getaddrinfo(name, server.port, &hints, &info);
    if (rc)
        return err_set(err, ERR_UNAVAILABLE, "cannot look up %s: %s", name, gai_strerror(rc));
    code = err_set(err, ERR_UNAVAILABLE, "%s has no address", name);
    for (const struct addrinfo *i = info; i && code && !*refused; i = i->ai_next) {
        set_address(&server, i);
        code = join_at(joiner, &server, err);
        *refused = code == ERR_UNAUTHORIZED || code == ERR_BAD_REQUEST || code == ERR_CONFLICT;
    }
    freeaddrinfo(info);
    return code;
}

static void warn_at_intervals(struct joiner *joiner, int code, const char *text)
{
    int64_t now_us = clock_mono_us();
    if (code == joiner->warned_code && now_us < joiner->warned_us + WARNING_INTERVAL_US)
        return;
    log_warn("join", "%s", text);
    joiner->warned_code = code;
    joiner->warned_us = now_us;
}

/* A mismatch of the server token ends the search, because an impostor could test one guess each time. */
int joiner_try_all(struct joiner *joiner, bool *refused, struct err *err)
{
    mem_auto char *list = mem_strdup(joiner->options->servers);
    buf_auto struct buf failures = BUF_INIT;
    char *save = NULL;
    int code = err_set(err, ERR_INVALID, "--join takes https://HOST:PORT");
    *refused = true;
    for (char *text = strtok_r(list, ", ", &save); text; text = strtok_r(NULL, ", ", &save)) {
        code = try_server(joiner, text, refused, err);
        if (!code || joiner->mismatched)
            break;
        buf_printf(&failures, "%s%s", failures.len ? "; " : "", err->message);
    }
    if (failures.len && !joiner->probes && !joiner->renews)
        warn_at_intervals(joiner, code, buf_str(&failures));
    return code;
}

int joiner_try_patiently(struct joiner *joiner, struct err *err)
{
    int64_t until_us = clock_mono_us() + (joiner->server_token ? FIRST_NODE_PATIENCE_US : PATIENCE_US);
    bool refused;
    int code;
    while ((code = joiner_try_all(joiner, &refused, err)) != 0 && !refused && !node_is_interrupted()) {
        int64_t now_us = clock_mono_us();
        /* Nodes join one after the other, and the one before may have much to fetch. Any other response ends
         * the wait for the first node. */
        if (code == ERR_TOO_MANY || (joiner->heard.status && until_us > now_us + PATIENCE_US))
            until_us = now_us + PATIENCE_US;
        if (now_us >= until_us)
            break;
        usleep(AGAIN_US);
    }
    if (code && !refused && !joiner->heard.status && !joiner->as_agent) {
        mem_auto char *why = mem_strdup(err->message);
        err_set(err, code,
                "%s. Is the node running, and does --join name its API (port " DEFAULT_PORT
                ")? The first node of a cluster starts without --join",
                why);
    }
    return code;
}

/* ---- what is kept ---- */

/* A key that was made for an attempt that came to nothing is used again: it may be registered already. */
static int open_key(struct joiner *joiner, struct err *err)
{
    mem_auto char *dir = mem_printf("%s/chain", joiner->options->data_dir);
    mem_auto char *path = mem_printf("%s/node.key", dir);
    int code = dir_make(joiner->options->data_dir, err);
    if (!code)
        code = dir_make(dir, err);
    if (!code)
        code = node_key_load(joiner->secret_key, path, err);
    return code == ERR_NOT_FOUND ? node_key_make(joiner->secret_key, path, err) : code;
}

static int keep_answer(const struct joiner *joiner, struct node_record *record, struct err *err)
{
    const struct join_answer *answer = &joiner->answer;
    int code = pki_shared_store(&answer->shared, joiner->options->data_dir, err);
    if (!code && answer->history)
        code = pki_history_store(joiner->options->data_dir, answer->history, err);
    if (!code && answer->later_keys)
        code = encryption_keys_store(joiner->options->data_dir, answer->later_keys, err);
    if (!code)
        code = restored_joined(joiner->options->data_dir, answer->restored, err);
    if (code)
        return code;
    node_record_free(record);
    *record = (struct node_record){.has_chain = true, .joined = true, .ahead_us = answer->ahead_us};
    snprintf(record->name, sizeof(record->name), "%s", joiner->options->name);
    memcpy(record->chain_id, answer->chain_id, sizeof(record->chain_id));
    snprintf(record->servers, sizeof(record->servers), "%s", joiner->options->servers);
    snprintf(record->cluster_cidr, sizeof(record->cluster_cidr), "%s", answer->cluster_cidr);
    snprintf(record->service_cidr, sizeof(record->service_cidr), "%s", answer->service_cidr);
    snprintf(record->cluster_domain, sizeof(record->cluster_domain), "%s", answer->cluster_domain);
    snprintf(record->node_port_range, sizeof(record->node_port_range), "%s", answer->node_port_range);
    node_record_set_peers(record, answer->peers, answer->peer_count,
                          joiner->secret_key + NODE_KEY_SIZE - TX_KEY_SIZE);
    return node_record_save(record, joiner->options->data_dir, err);
}

int node_join_check(const char *data_dir, const char *token, struct err *err)
{
    struct join_token parsed;
    uint8_t hash[PKI_HASH_SIZE];
    if (join_token_parse(&parsed, token, NULL))
        return 0;
    int code = pki_ca_hash_of(hash, data_dir, err);
    if (!code && memcmp(hash, parsed.ca_hash, sizeof(hash)) != 0 && !pki_had_ca(data_dir, parsed.ca_hash))
        code = err_set(err, ERR_CONFLICT, OTHER_CLUSTER, data_dir, "the token");
    explicit_bzero(&parsed, sizeof(parsed));
    return code;
}

void joiner_free(struct joiner *joiner)
{
    https_close(joiner->https);
    https_answer_free(&joiner->heard);
    free(joiner->ca);
    explicit_bzero(joiner, sizeof(*joiner));
}

int node_join_probe(const char *data_dir, const char *servers, struct err *err)
{
    struct joiner joiner = {.options = &(struct node_join_options){.servers = servers}, .probes = true};
    bool refused;
    int code = pki_ca_hash_of(joiner.token.ca_hash, data_dir, err) ?: joiner_try_all(&joiner, &refused, err);
    joiner_free(&joiner);
    if (code == ERR_CONFLICT)
        err_set(err, code, OTHER_CLUSTER, data_dir, servers);
    return code;
}

int node_join(struct node_record *record, const struct node_join_options *options, struct err *err)
{
    struct joiner joiner = {.options = options};
    int code = server_token_parse(&joiner.server_token, options->token, err)
                   ?: node_join_check(options->data_dir, options->token, err);
    if (code && code != ERR_NOT_FOUND)
        return code;
    err_clear(err);
    if (!joiner.server_token)
        join_token_parse(&joiner.token, options->token, NULL);
    code = options->any_moment
               ? 0
               : restored_data_find(&joiner.data, options->data_dir, options->storage_path, err);
    if (!code)
        code = open_key(&joiner, err);
    if (!code)
        code = joiner_try_patiently(&joiner, err);
    if (!code) {
        code = keep_answer(&joiner, record, err);
        join_answer_free(&joiner.answer);
    }
    joiner_free(&joiner);
    return code;
}
