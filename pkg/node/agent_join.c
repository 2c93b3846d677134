/* See agent_join.h. The credentials are one file, so that a crash leaves a CA, certificate and key that
 * match. */
#include "node/agent_join.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "blockstore/dir.h"
#include "cluster/agent_request.h"
#include "codec/json.h"
#include "node/node_join_internal.h"
#include "pki/client_key.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define CREDENTIALS_FILE "%s/agent-credentials.json"
#define HTTP_GONE 410

struct agent_joiner {
    struct joiner base;
    struct node_join_options where;
    struct agent_join_request request;
    char *private_key; /* of the new certificate */
    json_t *stored;    /* the credentials; NULL: it joins */
    /* The present token, if it names a CA. Once its ID is stored, it cannot lead back to that CA. */
    struct join_token token;
    bool removed;
};

/* ---- the file ---- */

static int read_stored(json_t **out, const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf(CREDENTIALS_FILE, data_dir);
    buf_auto struct buf text = BUF_INIT;
    struct agent_trust trust;
    if (file_read(&text, path, err))
        return errno == ENOENT ? err_set(err, ERR_NOT_FOUND, "the agent has not joined a cluster")
                               : err->code;
    *out = json_parse_without_nul(buf_str(&text), text.len, NULL);
    if (agent_trust_decode(&trust, json_at(*out, "trust")))
        return 0;
    return err_set(err, ERR_CORRUPT, "%s is damaged: delete it, and start the agent with a token", path);
}

char *agent_key_file(const char *data_dir)
{
    return mem_printf("%s/agent.key", data_dir);
}

void agent_pins_fingerprint(char out[FINGERPRINT_MAX], const struct agent_trust *trust)
{
    fingerprint(out, (const char *)trust->servers, trust->server_count * TX_KEY_SIZE);
}

int agent_credentials_load(struct agent_credentials *out, const char *data_dir, struct err *err)
{
    json_auto_t *stored = NULL;
    *out = (struct agent_credentials){0};
    int code = read_stored(&stored, data_dir, err);
    if (!code)
        *out = (struct agent_credentials){.name = mem_strdup(json_str_or_empty(stored, "name")),
                                          .ca = mem_strdup(json_str_or_empty(stored, "ca")),
                                          .cert = mem_strdup(json_str_or_empty(stored, "certificate")),
                                          .key = mem_strdup(json_str_or_empty(stored, "key")),
                                          .renew_s = json_int_or(0, stored, "renewAt")};
    struct agent_trust trust;
    if (agent_trust_decode(&trust, json_at(stored, "trust")))
        agent_pins_fingerprint(out->pins, &trust);
    return code;
}

void agent_credentials_free(struct agent_credentials *credentials)
{
    if (credentials->key)
        explicit_bzero(credentials->key, strlen(credentials->key));
    free(credentials->name);
    free(credentials->ca);
    free(credentials->cert);
    free(credentials->key);
    *credentials = (struct agent_credentials){0};
}

static int store(const struct agent_joiner *j, const json_t *response, const struct agent_trust *trust,
                 struct err *err)
{
    const char *cert = json_str_or_empty(response, "certificate");
    int64_t renew_s;
    if (client_key_renewal(&renew_s, cert, j->private_key, err))
        return err->code;
    json_auto_t *stored =
        json_pack("{ss ss ss ss sI so}", "name", j->request.name, "ca", j->base.ca, "certificate", cert,
                  "key", j->private_key, "renewAt", (json_int_t)renew_s, "trust", agent_trust_encode(trust));
    if (!stored)
        return err_set(err, ERR_UNAVAILABLE, "the CA certificate is not text");
    json_set_int(stored, "joined", json_int_or(0, j->stored ?: response, "joined"));
    json_set_str(stored, "tokenID", *j->token.id ? j->token.id : json_str_or_empty(j->stored, "tokenID"));
    mem_auto char *path = mem_printf(CREDENTIALS_FILE, j->where.data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, stored);
    return file_replace_durably(path, text.data, text.len, err);
}

/* ---- one server ---- */

/* An administrator has given the agent a new token, which names the CA of this server. */
static bool has_token_for_ca(const struct agent_joiner *j)
{
    return *j->token.id && strcmp(j->token.id, json_str_or_empty(j->stored, "tokenID")) != 0 &&
           !memcmp(j->token.ca_hash, j->base.token.ca_hash, PKI_HASH_SIZE);
}

static bool has_same_ca(const struct agent_joiner *j)
{
    return !memcmp(j->request.trust.ca_hash, j->base.token.ca_hash, PKI_HASH_SIZE);
}

static int accept_response(const struct agent_joiner *j, const json_t *response, struct err *err)
{
    const struct agent_trust *known = &j->request.trust;
    struct agent_trust next;
    if (!agent_trust_decode(&next, json_at(response, "trust")) ||
        memcmp(next.ca_hash, j->base.token.ca_hash, PKI_HASH_SIZE) != 0)
        return err_set(err, ERR_UNAVAILABLE, "the response is not for the CA of its server");
    if (!j->stored || agent_trust_equal(known, &next) || has_token_for_ca(j) ||
        agent_trust_confirmed(known, &next, j->request.nonce, json_at(response, "signatures")))
        return store(j, response, &next, err);
    if (!has_same_ca(j))
        return err_set(
            err, ERR_UNAVAILABLE,
            "a server has another CA, and too few of the servers that this agent knows confirm it. If "
            "they are gone, restart the agent with a new token from `katena token create --agent`");
    log_warn("join",
             "too few of the servers that this agent knows confirm the present ones. If they are gone, "
             "it needs a new token after the next CA rotation");
    return store(j, response, known, err);
}

static int request_certificate(struct joiner *joiner, const struct join_server *server, struct err *err)
{
    struct agent_joiner *j = (struct agent_joiner *)joiner;
    struct buf *body = &joiner->heard.body;
    buf_auto struct buf text = BUF_INIT;
    if (join_challenge_decode(j->request.challenge, buf_str(body), body->len, err))
        return err->code;
    j->request.token = joiner->token;
    rand_bytes(j->request.nonce, sizeof(j->request.nonce));
    agent_join_request_encode(&text, &j->request, joiner->secret_key);
    int code = joiner_ask(joiner, server, AGENT_JOIN_PATH, &text, err);
    explicit_bzero(text.data, text.len);
    j->removed |= joiner->heard.status == HTTP_GONE && has_same_ca(j);
    if (code)
        return code;
    json_auto_t *response = json_parse_without_nul(buf_str(body), body->len, NULL);
    return accept_response(j, response, err);
}

/* ---- all servers ---- */

static int begin(struct agent_joiner *j, const struct agent_join_options *options, struct err *err)
{
    mem_auto char *path = agent_key_file(options->data_dir), *public_key = NULL;
    j->where = (struct node_join_options){.data_dir = options->data_dir, .servers = options->servers};
    j->base.options = &j->where;
    j->base.as_agent = request_certificate;
    if (join_token_parse(&j->token, options->token ?: "", NULL))
        *j->token.id = '\0';
    int code = dir_make(options->data_dir, err) ?: node_key_load(j->base.secret_key, path, err);
    if (code == ERR_NOT_FOUND && !j->stored)
        code = node_key_make(j->base.secret_key, path, err);
    code = code ?: client_key_make(&j->private_key, &public_key, err);
    snprintf(j->request.certificate_key, sizeof(j->request.certificate_key), "%s", public_key ?: "");
    return code;
}

static void end(struct agent_joiner *j)
{
    joiner_free(&j->base);
    json_decref(j->stored);
    agent_credentials_free(&(struct agent_credentials){.key = j->private_key});
    explicit_bzero(j, sizeof(*j));
}

static int set_text(char *out, size_t size, const char *text, const char *option, struct err *err)
{
    if (memccpy(out, text ?: "", '\0', size))
        return 0;
    return err_set(err, ERR_INVALID, "%s is longer than %zu bytes", option, size - 1);
}

int agent_join(const struct agent_join_options *options, struct err *err)
{
    mem_auto struct agent_joiner *j = mem_zalloc(sizeof(*j));
    struct agent_join_request *request = &j->request;
    if (set_text(request->name, sizeof(request->name), options->name, "--node-name", err) ||
        set_text(request->labels, sizeof(request->labels), options->labels, "--node-label", err) ||
        set_text(request->taints, sizeof(request->taints), options->taints, "--node-taint", err) ||
        agent_token_parse(&j->base.server_token, options->token ?: "", err))
        return err->code;
    int code = begin(j, options, err);
    j->base.token = j->token;
    code = code ?: joiner_try_patiently(&j->base, err);
    end(j);
    return code;
}

int agent_renew(const struct agent_join_options *options, struct err *err)
{
    mem_auto struct agent_joiner *j = mem_zalloc(sizeof(*j));
    bool refused;
    int code = read_stored(&j->stored, options->data_dir, err) ?: begin(j, options, err);
    snprintf(j->request.name, sizeof(j->request.name), "%s", json_str_or_empty(j->stored, "name"));
    agent_trust_decode(&j->request.trust, json_at(j->stored, "trust"));
    j->request.joined_rv = json_int_or(0, j->stored, "joined");
    j->base.renews = true;
    if (!code && joiner_try_all(&j->base, &refused, err)) /* an unverified server can send any status */
        code = err->code = ERR_UNAVAILABLE;
    if (code && j->removed)
        code = err_set(err, ERR_UNAUTHORIZED,
                       "this agent was removed from the cluster. To join again, delete " CREDENTIALS_FILE
                       " and start it with a valid token",
                       options->data_dir);
    end(j);
    return code;
}
