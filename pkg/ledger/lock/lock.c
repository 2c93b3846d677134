/* See lock.h. */
#include "lock/lock.h"

#include "chain/wire.h"
#include "lock/did.h"

#include <sodium.h>

const char *lock_action_name(enum lock_action action)
{
    static const char *const names[] = {[LOCK_CREATE] = "lock", "change", "unlock", "delete", "re-encrypt"};
    return names[action];
}

bool lock_is_allowed(const struct resource_key *key)
{
    static const char *const excluded[][2] = {
        {"", "pods"},
        {"", "nodes"},
        {"", "namespaces"},
        {"coordination.k8s.io", "leases"},
        {"katena.io", "upgrades"},
        {"katena.io", "partitionsettings"},
        {"katena.io", "gateways"},
        {"katena.io", "witnessuses"},
    };
    for (size_t i = 0; i < sizeof(excluded) / sizeof(*excluded); i++)
        if (!strcmp(key->group, excluded[i][0]) && !strcmp(key->resource, excluded[i][1]))
            return false;
    return true;
}

/* ---- encodings ---- */

static void put_policy(struct buf *out, const struct lock_policy *policy)
{
    wire_put_u8(out, policy->threshold);
    wire_put_u8(out, policy->key_count);
    buf_append(out, policy->keys, (size_t)policy->key_count * TX_KEY_SIZE);
    wire_put_u8(out, policy->recovery);
    if (policy->recovery == LOCK_RECOVERY_KEY)
        buf_append(out, policy->recovery_key, TX_KEY_SIZE);
}

static void get_policy(struct wire_reader *in, struct lock_policy *policy)
{
    policy->threshold = wire_get_u8(in);
    policy->key_count = (uint8_t)wire_get_varint(in, LOCK_KEYS_MAX);
    for (size_t i = 0; i < policy->key_count; i++) {
        wire_get_copy(in, policy->keys[i], TX_KEY_SIZE);
        in->bad |= i && memcmp(policy->keys[i - 1], policy->keys[i], TX_KEY_SIZE) >= 0;
    }
    policy->recovery = (uint8_t)wire_get_varint(in, LOCK_RECOVERY_ADMIN);
    if (policy->recovery == LOCK_RECOVERY_KEY)
        wire_get_copy(in, policy->recovery_key, TX_KEY_SIZE);
    in->bad |= !policy->threshold || policy->threshold > policy->key_count;
}

void lock_encode(struct buf *out, const struct lock *lock)
{
    wire_put_u8(out, LOCK_TAG);
    put_policy(out, &lock->policy);
    buf_append(out, lock->revision, HASH_SIZE);
    buf_append(out, lock->digest, HASH_SIZE);
    buf_append(out, lock->ciphertext, HASH_SIZE);
}

bool lock_decode(struct lock *out, const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    *out = (struct lock){0};
    if (wire_get_u8(&in) != LOCK_TAG)
        return false;
    get_policy(&in, &out->policy);
    wire_get_copy(&in, out->revision, HASH_SIZE);
    wire_get_copy(&in, out->digest, HASH_SIZE);
    wire_get_copy(&in, out->ciphertext, HASH_SIZE);
    return wire_done(&in);
}

void lock_authorization_encode(struct buf *out, const struct lock_authorization *authorization)
{
    wire_put_u8(out, authorization->action);
    buf_append(out, authorization->base, HASH_SIZE);
    if (!lock_action_ends(authorization->action))
        put_policy(out, &authorization->policy);
    wire_put_u8(out, authorization->signature_count);
    buf_append(out, authorization->signatures,
               authorization->signature_count * sizeof(struct lock_signature));
}

bool lock_authorization_decode(struct lock_authorization *out, const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    *out = (struct lock_authorization){.action = (uint8_t)wire_get_varint(&in, LOCK_REENCRYPT)};
    wire_get_copy(&in, out->base, HASH_SIZE);
    if (!lock_action_ends(out->action))
        get_policy(&in, &out->policy);
    bool is_signed = out->action != LOCK_CREATE && out->action != LOCK_REENCRYPT;
    out->signature_count = (uint8_t)wire_get_varint(&in, is_signed ? LOCK_KEYS_MAX : 0);
    for (size_t i = 0; i < out->signature_count; i++) {
        wire_get_copy(&in, &out->signatures[i], sizeof(struct lock_signature));
        for (size_t k = 0; k < i; k++)
            in.bad |= !memcmp(out->signatures[k].key, out->signatures[i].key, TX_KEY_SIZE);
    }
    return wire_done(&in) && out->action &&
           (out->action != LOCK_CREATE || sodium_is_zero(out->base, HASH_SIZE));
}

/* ---- signatures ---- */

void lock_id(uint8_t out[HASH_SIZE], const struct lock *lock)
{
    buf_auto struct buf bytes = BUF_INIT;
    lock_encode(&bytes, lock);
    hash_content(out, bytes.data, bytes.len);
}

void lock_ciphertext_hash(uint8_t out[HASH_SIZE], const uint8_t content_hash[HASH_SIZE], uint32_t rv_offset)
{
    uint8_t bytes[HASH_SIZE + sizeof(rv_offset)];
    wire_store_u32(mempcpy(bytes, content_hash, HASH_SIZE), rv_offset);
    hash_content(out, bytes, sizeof(bytes));
}

void lock_statement(uint8_t out[LOCK_STATEMENT_SIZE], const uint8_t chain_id[TX_ID_SIZE],
                    const struct resource_key *key, const struct lock_authorization *authorization,
                    const struct lock *next)
{
    static const char tag[LOCK_STATEMENT_SIZE - HASH_SIZE] = "katena lock v1 ";
    buf_auto struct buf bytes = BUF_INIT;
    buf_append(&bytes, chain_id, TX_ID_SIZE);
    key_encode(&bytes, key);
    wire_put_u8(&bytes, 0);
    wire_put_u8(&bytes, authorization->action);
    buf_append(&bytes, authorization->base, HASH_SIZE);
    if (!lock_action_ends(authorization->action))
        lock_encode(&bytes, next);
    hash_content(mempcpy(out, tag, sizeof(tag)), bytes.data, bytes.len);
}

bool lock_signatures_are_valid(const struct lock_authorization *authorization,
                               const uint8_t statement[LOCK_STATEMENT_SIZE])
{
    for (size_t i = 0; i < authorization->signature_count; i++) {
        const struct lock_signature *signature = &authorization->signatures[i];
        if (crypto_sign_verify_detached(signature->bytes, statement, LOCK_STATEMENT_SIZE, signature->key))
            return false;
    }
    return true;
}

static bool recovers(const struct lock_policy *policy, enum lock_action action,
                     const uint8_t key[TX_KEY_SIZE])
{
    return policy->recovery == LOCK_RECOVERY_KEY && lock_action_ends(action) &&
           !memcmp(policy->recovery_key, key, TX_KEY_SIZE);
}

bool lock_may_sign(const struct lock_policy *policy, enum lock_action action, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < policy->key_count; i++)
        if (!memcmp(policy->keys[i], key, TX_KEY_SIZE))
            return true;
    return recovers(policy, action, key);
}

bool lock_is_satisfied(const struct lock_policy *policy, const struct lock_authorization *authorization)
{
    bool recovered = false;
    for (size_t i = 0; i < authorization->signature_count; i++) {
        if (!lock_may_sign(policy, authorization->action, authorization->signatures[i].key))
            return false;
        recovered |= recovers(policy, authorization->action, authorization->signatures[i].key);
    }
    return recovered || authorization->signature_count >= policy->threshold;
}

bool lock_authorization_of(struct lock_authorization *out, const struct tx *tx, size_t output)
{
    const struct tx_output *made = &tx->outputs[output];
    for (size_t i = 0; i < tx->input_count; i++) {
        const struct tx_input *input = &tx->inputs[i];
        uint8_t statement[LOCK_STATEMENT_SIZE];
        struct lock next;
        if (!input->unlock_len || input->kind != TX_INPUT_DIRECT || key_compare(&input->key, &made->key) != 0)
            continue;
        if (!lock_authorization_decode(out, input->unlock, input->unlock_len) ||
            (lock_action_ends(out->action) ? made->lock_len > 0
                                           : !lock_decode(&next, made->lock, made->lock_len)))
            return false;
        lock_statement(statement, tx->chain_id, &made->key, out, &next);
        return lock_signatures_are_valid(out, statement);
    }
    return false;
}

/* ---- for people ---- */

void lock_describe(struct buf *out, const struct lock_policy *policy)
{
    for (size_t i = 0; i < policy->key_count; i++)
        buf_printf(out, "%s%s", i ? ", " : "locked by ", did_of(policy->keys[i]).text);
    if (policy->key_count > 1)
        buf_printf(out, " (%u of %u)", policy->threshold, policy->key_count);
}

json_t *lock_policy_json(const struct lock_policy *policy)
{
    json_t *keys = json_array();
    for (size_t i = 0; i < policy->key_count; i++)
        json_array_append_new(keys, json_string(did_of(policy->keys[i]).text));
    const struct did recovery = did_of(policy->recovery_key);
    const char *const names[] = {
        [LOCK_RECOVERY_NONE] = "none", [LOCK_RECOVERY_KEY] = recovery.text, [LOCK_RECOVERY_ADMIN] = "admin"};
    return json_pack("{so si ss}", "keys", keys, "threshold", policy->threshold, "recovery",
                     names[policy->recovery]);
}

json_t *lock_signers_json(const struct lock_authorization *authorization)
{
    json_t *signers = json_array();
    for (size_t i = 0; i < authorization->signature_count; i++)
        json_array_append_new(signers, json_string(did_of(authorization->signatures[i].key).text));
    return signers;
}
