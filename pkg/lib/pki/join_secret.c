/* See join_secret.h. */
#include "pki/join_secret.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define FOR_AGENTS "agents"

json_t *join_secret_make(const struct join_token *token, int64_t expires_s, bool single_use,
                         const char *description)
{
    char digest[2 * JOIN_TOKEN_HASH_SIZE + 1], expiration[TIMEFMT_MAX];
    json_t *secret = json_object(), *metadata = json_object_ensure(secret, "metadata");
    json_t *data = json_object_ensure(secret, "stringData");
    join_token_digest(digest, token);
    json_set_str(secret, "apiVersion", "v1");
    json_set_str(secret, "kind", "Secret");
    json_set_str(secret, "type", JOIN_TOKEN_SECRET_TYPE);
    json_object_set_new(metadata, "name", json_sprintf(JOIN_TOKEN_NAME_PREFIX "%s", token->id));
    json_set_str(metadata, "namespace", JOIN_TOKEN_NAMESPACE);
    json_set_str(data, "token-id", token->id);
    json_set_str(data, JOIN_TOKEN_DIGEST, digest);
    json_set_str(data, JOIN_TOKEN_USAGE, "true");
    if (single_use)
        json_set_str(data, JOIN_TOKEN_SINGLE_USE, "true");
    if (description)
        json_set_str(data, "description", description);
    if (expires_s) {
        timefmt_seconds(expiration, expires_s);
        json_set_str(data, "expiration", expiration);
    }
    return secret;
}

void join_secret_limit_to_agents(json_t *secret, const char *labels, const char *taints)
{
    json_object_update_new(json_at(secret, "stringData"),
                           json_pack("{ss ss* ss*}", JOIN_TOKEN_USAGE, FOR_AGENTS, JOIN_TOKEN_LABELS, labels,
                                     JOIN_TOKEN_TAINTS, taints));
}

char *join_secret_field(const json_t *secret, const char *name)
{
    const char *base64 = json_str_or_empty(secret, "data", name);
    size_t len = strlen(base64), out_len = 0;
    char *text = mem_zalloc(len + 1);
    if (sodium_base642bin((uint8_t *)text, len, base64, len, NULL, &out_len, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0)
        out_len = 0;
    text[out_len] = '\0';
    return text;
}

void join_secret_set_field(json_t *secret, const char *name, const char *text)
{
    size_t size = sodium_base64_encoded_len(strlen(text), sodium_base64_VARIANT_ORIGINAL);
    mem_auto char *base64 = mem_alloc(size);
    sodium_bin2base64(base64, size, (const uint8_t *)text, strlen(text), sodium_base64_VARIANT_ORIGINAL);
    json_set_str(json_object_ensure(secret, "data"), name, base64);
}

/* ---- the approval ---- */

#define REFUSED "no"

/* What a token can do. */
static const char *const powers[] = {"token-id",        JOIN_TOKEN_DIGEST,     JOIN_TOKEN_USAGE,
                                     "expiration",      JOIN_TOKEN_SINGLE_USE, JOIN_TOKEN_USED_BY,
                                     JOIN_TOKEN_LABELS, JOIN_TOKEN_TAINTS};
#define AGENT_POWERS 2 /* the last ones, which other tokens do not have */

bool join_secret_is_for_agents(const json_t *secret)
{
    mem_auto char *usage = join_secret_field(secret, JOIN_TOKEN_USAGE);
    return !strcmp(usage, FOR_AGENTS);
}

static size_t power_count(const json_t *secret)
{
    return sizeof(powers) / sizeof(*powers) - (join_secret_is_for_agents(secret) ? 0 : AGENT_POWERS);
}

bool join_secret_is_token(const json_t *secret)
{
    mem_auto char *usage = join_secret_field(secret, JOIN_TOKEN_USAGE);
    return !strcmp(json_str_or_empty(secret, "type"), JOIN_TOKEN_SECRET_TYPE) &&
           (!strcmp(usage, "true") || !strcmp(usage, FOR_AGENTS));
}

bool join_secret_same(const json_t *a, const json_t *b)
{
    bool same = join_secret_is_token(a) == join_secret_is_token(b);
    for (size_t i = 0; i < power_count(a) && same; i++) {
        mem_auto char *one = join_secret_field(a, powers[i]), *other = join_secret_field(b, powers[i]);
        same = !strcmp(one, other);
    }
    return same;
}

static void approval_of(char out[2 * JOIN_TOKEN_HASH_SIZE + 1], const json_t *secret, const uint8_t *seal_key)
{
    static const char domain[] = "katena join approval";
    const char *uid = json_str_or_empty(secret, "metadata", "uid");
    uint8_t hash[JOIN_TOKEN_HASH_SIZE];
    crypto_generichash_state state;
    crypto_generichash_init(&state, seal_key, PKI_SEAL_KEY_SIZE, sizeof(hash));
    crypto_generichash_update(&state, (const uint8_t *)domain, sizeof(domain));
    crypto_generichash_update(&state, (const uint8_t *)uid, strlen(uid) + 1);
    for (size_t i = 0; i < power_count(secret); i++) {
        mem_auto char *text = join_secret_field(secret, powers[i]);
        crypto_generichash_update(&state, (const uint8_t *)text, strlen(text) + 1);
    }
    crypto_generichash_final(&state, hash, sizeof(hash));
    hex_encode(out, hash, sizeof(hash));
}

void join_secret_decide(json_t *secret, const uint8_t seal_key[PKI_SEAL_KEY_SIZE], bool approved)
{
    char approval[2 * JOIN_TOKEN_HASH_SIZE + 1] = REFUSED;
    if (approved)
        approval_of(approval, secret, seal_key);
    join_secret_set_field(secret, JOIN_TOKEN_APPROVAL, approval);
}

enum join_approval join_secret_approval(const json_t *secret, const uint8_t seal_key[PKI_SEAL_KEY_SIZE])
{
    char approval[2 * JOIN_TOKEN_HASH_SIZE + 1];
    mem_auto char *found = join_secret_field(secret, JOIN_TOKEN_APPROVAL);
    if (!strcmp(found, REFUSED))
        return JOIN_REFUSED;
    approval_of(approval, secret, seal_key);
    bool holds =
        strlen(found) == sizeof(approval) - 1 && !sodium_memcmp(found, approval, sizeof(approval) - 1);
    return holds ? JOIN_APPROVED : JOIN_UNDECIDED;
}

bool join_secret_expired(const json_t *secret, int64_t now_us, char **until)
{
    int64_t until_us = 0;
    *until = join_secret_field(secret, "expiration");
    return **until && (!timefmt_parse(*until, &until_us) || until_us <= now_us);
}
