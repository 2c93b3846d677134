/* See voiding.h. */
#include "validator/voiding.h"

#include "base/hex.h"
#include "chain/block.h"
#include "chain/wire.h"
#include "codec/json.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- the origin ---- */

struct lock_origin_text lock_origin_text(struct lock_origin origin)
{
    struct lock_origin_text out = {""};
    if (origin.servers && origin.time_us)
        snprintf(out.text, sizeof(out.text), "%u,%" PRId64, origin.servers, origin.time_us);
    else if (origin.servers)
        snprintf(out.text, sizeof(out.text), "%u", origin.servers);
    return out;
}

/* Below the level nobody checks the term. Since it cannot be dated later than its object, such a lock is one
 * from before the level in any case. */
static struct lock_origin parse_origin(const char *text, int64_t written_us)
{
    char *end;
    unsigned long servers = strtoul(text, &end, 10);
    struct lock_origin origin = {.servers = servers <= REGISTRY_MAX + 1 ? (uint32_t)servers : 0,
                                 .time_us = *end == ',' ? strtoll(end + 1, NULL, 10) : 0};
    if (!origin.servers || origin.time_us < 0 || origin.time_us > written_us ||
        strcmp(lock_origin_text(origin).text, text) != 0)
        return (struct lock_origin){0};
    origin.time_us = origin.time_us ?: written_us;
    return origin;
}

struct lock_origin lock_origin_of(const struct state_object *object)
{
    struct tx_index_term term;
    for (size_t at = 0; lock_has_keys(object->lock, object->lock_len) && state_term_next(object, &at, &term);)
        if (!strcmp(term.name, LOCK_ORIGIN_TERM))
            return parse_origin(term.value, block_time_of_rv(object->rv));
    return (struct lock_origin){0};
}

struct lock_origin lock_origin_of_new(size_t validators, bool after_compromise)
{
    return (struct lock_origin){.servers = (uint32_t)(validators ?: 1) + after_compromise};
}

/* Servers that joined after the lock count for nothing: any administrator can add one, and remove others. */
int voiding_check_origin(struct lock_origin origin, int64_t level_us,
                         const struct registry_validator *registry, size_t count, struct err *err)
{
    size_t remaining = 0;
    for (size_t i = 0; i < count; i++)
        remaining += registry[i].joined_us < origin.time_us;
    if (!origin.servers || origin.time_us <= level_us)
        return err_set(err, ERR_FORBIDDEN, "the lock was made before the cluster had feature level %d",
                       PROGRAM_LEVEL_VOIDING);
    if (!remaining)
        return err_set(err, ERR_FORBIDDEN, "all servers have joined after the lock was made");
    if (remaining >= origin.servers)
        return err_set(err, ERR_FORBIDDEN,
                       "none of the servers that were members when the lock was made has been removed");
    return 0;
}

/* ---- confirmations ---- */

struct voiding voiding_of(const uint8_t chain_id[TX_ID_SIZE], const struct resource_key *key, int64_t time_us)
{
    static const char tag[LOCK_STATEMENT_SIZE - HASH_SIZE] = "katena void v1 ";
    buf_auto struct buf bytes = BUF_INIT;
    struct voiding voiding;
    buf_append(&bytes, chain_id, TX_ID_SIZE);
    key_encode(&bytes, key);
    wire_put_u8(&bytes, 0);
    wire_put_u64(&bytes, (uint64_t)time_us);
    uint8_t *hash = mempcpy(voiding.statement, tag, sizeof(tag));
    hash_content(hash, bytes.data, bytes.len);
    hex_encode(voiding.name, hash, HASH_SIZE);
    return voiding;
}

void voiding_confirm(json_t *content, const struct voiding *voiding, const uint8_t secret_key[64])
{
    uint8_t signature[TX_SIGNATURE_SIZE];
    char key[2 * TX_KEY_SIZE + 1], digits[2 * TX_SIGNATURE_SIZE + 1];
    crypto_sign_detached(signature, NULL, voiding->statement, sizeof(voiding->statement), secret_key);
    hex_encode(key, secret_key + crypto_sign_SEEDBYTES, TX_KEY_SIZE);
    hex_encode(digits, signature, sizeof(signature));
    json_set_str(json_object_ensure(content, "confirmations"), key, digits);
}

json_t *voiding_confirmation(const json_t *content, const struct voiding *voiding,
                             const uint8_t key[TX_KEY_SIZE])
{
    uint8_t signature[TX_SIGNATURE_SIZE];
    char digits[2 * TX_KEY_SIZE + 1];
    hex_encode(digits, key, TX_KEY_SIZE);
    json_t *value = json_at(content, "confirmations", digits);
    bool valid = hex_decode(signature, sizeof(signature), json_or_empty_(value)) &&
                 !crypto_sign_verify_detached(signature, voiding->statement, sizeof(voiding->statement), key);
    return valid ? value : NULL;
}
