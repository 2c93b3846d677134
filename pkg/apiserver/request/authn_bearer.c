/*
 * Bearer token authentication: static token files, kubelet bootstrap tokens, OpenID Connect, and service
 * accounts.
 */
#include "request/authn.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/trim.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/cluster_keys.h"
#include "context/profile.h"
#include "object/registry.h"
#include "pki/join_secret.h"
#include "request/handle.h"
#include "request/oidc.h"
#include "pki/rotation.h"

#include <sodium.h>

#define DIGEST_MAX (2 * crypto_hash_sha256_BYTES + 1)
#define BOOTSTRAP_ID 6
#define BOOTSTRAP_SECRET 16
#define BOOTSTRAP_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789"
#define BOOTSTRAPPERS "system:bootstrappers"

struct api_bearers {
    json_t *listed; /* the digest of a token -> [user, uid, groups]; NULL: there is no file */
    struct oidc *oidc;
};

/* False when one of them does not begin with prefix. */
static bool add_groups(struct api_identity *identity, const char *list, const char *prefix)
{
    mem_auto char *copy = mem_strdup(list);
    char *save = NULL;
    for (char *item = strtok_r(copy, ",", &save); item; item = strtok_r(NULL, ",", &save)) {
        const char *group = trim(item);
        if (strncmp(group, prefix, strlen(prefix)) != 0)
            return false;
        if (*group)
            api_identity_add_group(identity, group);
    }
    return true;
}

/* ---- the token file ---- */

/* Tokens are looked up by it, so that the time which that takes tells nothing of them. */
static const char *digest(char out[DIGEST_MAX], const char *token)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256(hash, (const uint8_t *)token, strlen(token));
    hex_encode(out, hash, sizeof(hash));
    return out;
}

/* The fields of a line of CSV, trimmed; NULL when a quote has no end, or it is no text. */
static json_t *split_line(const char *line)
{
    json_auto_t *fields = json_array();
    buf_auto struct buf field = BUF_INIT;
    bool quoted = false;
    for (const char *p = line;; p++) {
        if (*p == '"' && !(quoted && p[1] == '"')) {
            quoted = !quoted;
        } else if (*p && (quoted || *p != ',')) {
            buf_putc(&field, *p);
            p += *p == '"';
        } else if (quoted || json_array_append_new(fields, json_string(field.len ? trim(field.data) : ""))) {
            return NULL;
        } else if (!*p) {
            return json_incref(fields);
        } else {
            buf_clear(&field);
        }
    }
}

static const char *field_at(const json_t *fields, size_t index)
{
    return json_or_empty_(json_array_get(fields, index));
}

/* Without the empty ones at the end, which spreadsheets add. */
static size_t count_used(const json_t *fields)
{
    size_t count = json_array_size(fields);
    while (count && !*field_at(fields, count - 1))
        count--;
    return count;
}

static int read_tokens(json_t *listed, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    char key[DIGEST_MAX];
    if (file_read(&text, path, err))
        return err_wrap(err, "token-auth-file");
    char *rest = text.data, *line;
    for (int number = 0; (line = trim_next_line(&rest, &number));) {
        json_auto_t *fields = split_line(line);
        size_t used = count_used(fields);
        if (fields && !used)
            continue;
        if (json_array_size(fields) >= 3 && !*field_at(fields, 0)) { /* as kube-apiserver does */
            log_warn("authn", "%s, line %d has no token, and is skipped", path, number);
            continue;
        }
        if (json_array_size(fields) < 3 || used > 4 || !*field_at(fields, 1))
            return err_set(err, ERR_BAD_REQUEST,
                           "%s, line %d: expected TOKEN,USER,UID and optionally \"GROUP,GROUP\", in UTF-8",
                           path, number);
        if (json_object_get(listed, digest(key, field_at(fields, 0))))
            return err_set(err, ERR_BAD_REQUEST, "%s, line %d: an earlier line has the same token", path,
                           number);
        json_array_remove(fields, 0);
        json_object_set(listed, key, fields);
    }
    return 0;
}

static bool identify_listed(const json_t *listed, const char *token, struct api_identity *out)
{
    char key[DIGEST_MAX];
    const json_t *fields = listed ? json_object_get(listed, digest(key, token)) : NULL;
    if (!fields)
        return false;
    *out = (struct api_identity){.name = mem_strdup(field_at(fields, 0)),
                                 .uid = mem_strdup(field_at(fields, 1))};
    return add_groups(out, field_at(fields, 2), "");
}

/* ---- bootstrap tokens ---- */

static bool has_field(const json_t *secret, const char *name, const char *value)
{
    mem_auto char *found = join_secret_field(secret, name);
    return strlen(found) == strlen(value) && !sodium_memcmp(found, value, strlen(value));
}

/* The removal of a compromised node deletes all bootstrap tokens, except those that are locked. */
static bool may_have_survived_compromise(struct api_server *server, const char *name)
{
    if (!pki_compromised_generation(server->pki))
        return false;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object secret;
    bool locked = !ops->get(snapshot, &(struct resource_key){"", "secrets", JOIN_TOKEN_NAMESPACE, name},
                            &secret, NULL) &&
                  secret.lock_len;
    ops->snapshot_end(snapshot);
    return locked;
}

static bool identify_bootstrap(struct api_server *server, const char *token, int64_t now_s,
                               struct api_identity *out)
{
    if (strspn(token, BOOTSTRAP_LETTERS) != BOOTSTRAP_ID || token[BOOTSTRAP_ID] != '.' ||
        strlen(token) != BOOTSTRAP_ID + 1 + BOOTSTRAP_SECRET)
        return false;
    mem_auto char *id = mem_strndup(token, BOOTSTRAP_ID), *name = mem_printf(JOIN_TOKEN_NAME_PREFIX "%s", id),
                  *until = NULL;
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (api_read_object(server, registry_by_resource("", "v1", "secrets"), JOIN_TOKEN_NAMESPACE, name, &text,
                        &err))
        return false;
    json_auto_t *secret = json_parse_stored(text.data, text.len, NULL);
    if (strcmp(json_str_or_empty(secret, "type"), JOIN_TOKEN_SECRET_TYPE) != 0 || kube_deleting(secret) ||
        !has_field(secret, "token-id", id) || !has_field(secret, "token-secret", token + BOOTSTRAP_ID + 1) ||
        !has_field(secret, "usage-bootstrap-authentication", "true") ||
        join_secret_expired(secret, now_s * 1000000, &until) || cluster_keys_distrusted(server) ||
        may_have_survived_compromise(server, name))
        return false;
    mem_auto char *groups = join_secret_field(secret, "auth-extra-groups");
    *out = (struct api_identity){.name = mem_printf("system:bootstrap:%s", id), .uid = mem_strdup("")};
    api_identity_add_group(out, BOOTSTRAPPERS);
    if (add_groups(out, groups, BOOTSTRAPPERS ":"))
        return true;
    api_identity_free(out);
    return false;
}

/* ---- all of them ---- */

int authn_options_check(const struct authn_options *options, struct err *err)
{
    json_auto_t *listed = json_object();
    int rc = options->token_file ? read_tokens(listed, options->token_file, err) : 0;
    return rc ?: oidc_check(&options->oidc, err);
}

int api_bearers_start(struct api_server *server, const struct authn_options *options, struct err *err)
{
    struct api_bearers *bearers = server->bearers = mem_zalloc(sizeof(*bearers));
    bearers->listed = options->token_file ? json_object() : NULL;
    int rc = options->token_file ? read_tokens(bearers->listed, options->token_file, err) : 0;
    return rc ? rc : oidc_new(&bearers->oidc, &options->oidc, server->data_dir, err);
}

void api_bearers_stop(struct api_server *server)
{
    if (!server->bearers)
        return;
    oidc_free(server->bearers->oidc);
    json_decref(server->bearers->listed);
    free(server->bearers);
    server->bearers = NULL;
}

int api_authn_bearer(struct api_server *server, const char *token, const char *const *audiences,
                     size_t audience_count, int64_t now_s, struct api_identity *out, struct err *err)
{
    const struct api_bearers *bearers = server->bearers;
    bool for_api = !audiences;
    int rc = ERR_NOT_FOUND;
    for (size_t i = 0; audiences && i < audience_count; i++)
        for_api |= api_profile_has_audience(audiences[i]);
    if (bearers && for_api)
        rc = identify_listed(bearers->listed, token, out) || identify_bootstrap(server, token, now_s, out)
                 ? 0
                 : oidc_identify(bearers->oidc, token, now_s, out, err);
    if (rc == ERR_NOT_FOUND)
        return api_authn_token(server, token, audiences, audience_count, now_s, out, err);
    if (rc)
        return rc;
    api_identity_add_authenticated(out);
    out->audiences = json_array();
    for (const char *const *own = api_profile()->audiences; *own; own++)
        json_array_append_new(out->audiences, json_string(*own));
    return 0;
}
