/* See rotation.h. A stamp is a marker, the generation in two bytes, and a tag derived from the secret. */
#include "validator/rotation.h"

#include "base/hex.h"
#include "codec/json.h"
#include "validator/registry.h"
#include "validator/validator_internal.h"

#include <sodium.h>
#include <string.h>

#define RESOURCE "keyrotations"

static const char marker[] = {'k', 'e', 'y', 's'};

const struct resource_key rotation_current_key = {REGISTRY_GROUP, RESOURCE, "", "current"},
                          rotation_keys_key = {REGISTRY_GROUP, RESOURCE, "", "keys"},
                          rotation_enforced_key = {REGISTRY_GROUP, RESOURCE, "", "enforced"};

bool rotation_is_key(const struct resource_key *key)
{
    return !strcmp(key->resource, RESOURCE) && !strcmp(key->group, REGISTRY_GROUP);
}

json_t *rotation_parse(const struct state_object *object, const uint8_t chain_id[TX_ID_SIZE])
{
    json_auto_t *value = json_parse_without_nul(object->content, object->content_len, NULL);
    uint8_t id[TX_ID_SIZE];
    bool ours =
        hex_decode(id, sizeof(id), json_str_or_empty(value, "chain")) && !memcmp(id, chain_id, sizeof(id));
    return ours ? json_incref(value) : NULL;
}

uint32_t rotation_compromised_in(const json_t *current)
{
    return (uint32_t)json_int_or(0, current, "compromisedGeneration");
}

uint32_t rotation_compromised(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                              const uint8_t chain_id[TX_ID_SIZE])
{
    struct state_object object;
    if (ops->get(snapshot, &rotation_current_key, &object, NULL))
        return 0;
    json_auto_t *current = rotation_parse(&object, chain_id);
    return rotation_compromised_in(current);
}

void rotation_stamp(uint8_t out[ROTATION_STAMP_SIZE], uint32_t generation,
                    const uint8_t secret[ROTATION_SECRET_SIZE], const uint8_t signer[TX_KEY_SIZE])
{
    uint8_t key[crypto_generichash_KEYBYTES], tag[crypto_generichash_BYTES_MIN];
    crypto_kdf_derive_from_key(key, sizeof(key), generation, "tx-stamp", secret);
    crypto_generichash(tag, sizeof(tag), signer, TX_KEY_SIZE, key, sizeof(key));
    memcpy(out, marker, sizeof(marker));
    out[sizeof(marker)] = (uint8_t)(generation >> 8);
    out[sizeof(marker) + 1] = (uint8_t)generation;
    memcpy(out + sizeof(marker) + 2, tag, ROTATION_STAMP_SIZE - sizeof(marker) - 2);
}

/* The consensus makes its own transactions, without a stamp. None of them admits a node, or makes one leave
 * without a proof. */
static bool may_be_of_consensus(const struct tx *tx)
{
    const struct tx_output *output = tx->outputs;
    struct registry_validator member;
    if (!registry_is_key(&output->key))
        return registry_is_ruled(&output->key);
    if (!tx->input_count)
        return false;
    return tx->intent_len ||
           (!registry_parse(&member, output->key.name, output->content, output->content_len, NULL) &&
            member.phase < REGISTRY_LEAVING);
}

bool rotation_admits(const struct tx *tx, uint32_t enforced)
{
    const uint8_t *number = tx->nonce + sizeof(marker);
    uint32_t generation =
        memcmp(tx->nonce, marker, sizeof(marker)) ? 0 : (uint32_t)number[0] << 8 | number[1];
    return generation >= enforced || may_be_of_consensus(tx);
}

int validator_check_stamp(struct validator *v, const struct tx *tx, struct err *err)
{
    struct state_object object;
    if (v->checks_block || v->chain->registry_count < 2)
        return 0;
    if (!v->knows_enforced && !state_view_get(v->view, &rotation_enforced_key, &object, NULL)) {
        json_auto_t *enforced = rotation_parse(&object, v->chain->id);
        v->enforced = (uint32_t)json_int_or(0, enforced, "generation");
    }
    v->knows_enforced = true;
    return rotation_admits(tx, v->enforced)
               ? 0
               : err_set(err, ERR_TOO_MANY,
                         "the cluster's keys were replaced, and this node does not use the new ones yet");
}
