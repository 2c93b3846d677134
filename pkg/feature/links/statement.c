/* See statement.h. */
#include "links/statement.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "consensus/finality.h"
#include "validator/registry.h"

#include <sodium.h>

struct link_hex link_hex(const uint8_t bytes[LINK_HASH_SIZE])
{
    struct link_hex hex;
    hex_encode(hex.text, bytes, LINK_HASH_SIZE);
    return hex;
}

struct link_hex statement_digest(const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    uint8_t hash[HASH_SIZE];
    json_put_identity(&text, value);
    hash_content(hash, buf_str(&text), text.len);
    return link_hex(hash);
}

/* The prefix sets it apart from everything else that a node's key signs. */
static char *signed_text(const json_t *proof)
{
    return mem_printf("katena link v1 %s", statement_digest(json_at(proof, "statement")).text);
}

void statement_sign(json_t *proof, const uint8_t secret_key[64])
{
    mem_auto char *text = signed_text(proof);
    uint8_t signature[TX_SIGNATURE_SIZE], key[TX_KEY_SIZE];
    char digits[2 * TX_SIGNATURE_SIZE + 1];
    crypto_sign_detached(signature, NULL, (const uint8_t *)text, strlen(text), secret_key);
    crypto_sign_ed25519_sk_to_pk(key, secret_key);
    hex_encode(digits, signature, sizeof(signature));
    json_set_str(json_object_ensure(proof, "signatures"), link_hex(key).text, digits);
}

size_t statement_signers(const json_t *proof, const json_t *set)
{
    mem_auto char *text = signed_text(proof);
    const json_t *keys = json_at(set, "keys");
    uint8_t signature[TX_SIGNATURE_SIZE], key[TX_KEY_SIZE];
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *member = json_or_empty_(json_array_get(keys, i));
        count += hex_decode(key, sizeof(key), member) &&
                 hex_decode(signature, sizeof(signature), json_str_or_empty(proof, "signatures", member)) &&
                 !crypto_sign_verify_detached(signature, (const uint8_t *)text, strlen(text), key);
    }
    return count;
}

size_t statement_quorum(const json_t *set)
{
    return finality_quorum((uint32_t)json_array_size(json_at(set, "keys")) ?: 1,
                           json_bool_at(set, "byzantine"));
}

size_t statement_handover_quorum(const json_t *set)
{
    return (json_array_size(json_at(set, "keys")) ?: 1) - statement_quorum(set) + 1;
}

static bool is_hash(const char *text)
{
    uint8_t bytes[HASH_SIZE];
    return hex_decode(bytes, sizeof(bytes), text) && !strcmp(text, link_hex(bytes).text);
}

/* Keys ascend, so none counts twice. */
static bool is_set(const json_t *set)
{
    const json_t *keys = json_at(set, "keys");
    const char *last = "";
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *key = json_or_empty_(json_array_get(keys, i));
        if (!is_hash(key) || strcmp(last, key) >= 0)
            return false;
        last = key;
    }
    return *last && json_array_size(keys) <= REGISTRY_MAX &&
           !strcmp(json_str_or_empty(set, "type"), "validators");
}

static bool succeeds(const json_t *proof, const json_t *set)
{
    const json_t *next = json_at(proof, "statement");
    return is_set(next) && !strcmp(json_str_or_empty(next, "previous"), statement_digest(set).text) &&
           json_equal(json_at(next, "chain"), json_at(set, "chain")) &&
           json_bool_at(next, "byzantine") == json_bool_at(set, "byzantine") &&
           statement_signers(proof, set) >= statement_handover_quorum(set);
}

static const json_t *refuse(struct err *err, const char *why)
{
    err_set(err, ERR_CORRUPT, "%s", why);
    return NULL;
}

const json_t *statement_follow(struct link_trust *trust, const json_t *log, struct err *err)
{
    const json_t *set = NULL;
    uint32_t steps = 0;
    for (size_t i = 0; i < json_array_size(log); i++) {
        const json_t *proof = json_array_get(log, i), *next = json_at(proof, "statement");
        if (set && !succeeds(proof, set))
            return refuse(
                err, "a change of the other cluster's nodes is not signed by enough of its earlier nodes");
        steps += set != NULL;
        if (set || (is_set(next) && !strcmp(statement_digest(next).text, link_hex(trust->digest).text)))
            set = next;
    }
    if (!set)
        return refuse(err, "the other cluster's history lacks the validator set that this cluster trusts");
    trust->number += steps;
    hex_decode(trust->digest, sizeof(trust->digest), statement_digest(set).text);
    return set;
}

const json_t *statement_verify(const json_t *proof, const json_t *set, const json_t *expected,
                               struct err *err)
{
    const json_t *statement = json_at(proof, "statement");
    const char *time = json_str_or_empty(statement, "time");
    int64_t time_us;
    size_t count;
    mem_auto const char **names = json_sorted_keys(expected, &count);
    if (statement_signers(proof, set) < statement_quorum(set))
        return refuse(err, "the proof is not signed by a quorum of the other cluster");
    if (!json_equal(json_at(statement, "chain"), json_at(set, "chain")) ||
        json_int_or(-1, statement, "height") < 0 || !is_hash(json_str_or_empty(statement, "hash")) ||
        strlen(time) >= TIMEFMT_MAX || !timefmt_parse(time, &time_us))
        return refuse(err, "the proof names no block of the other cluster");
    for (size_t i = 0; i < count; i++)
        if (!json_equal(json_at(statement, names[i]), json_at(expected, names[i])))
            return refuse(err, "the proof is for another request, or for other content");
    return statement;
}
