/* A JSON object as the request for a rotation, and as changes to a valid envelope of keys. */
#include "base/hex.h"
#include "cluster/ca_rotation_plan.h"
#include "codec/json.h"
#include "context/key_envelope.h"

#include <assert.h>
#include <sodium.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_request(const json_t *value)
{
    json_t *next = NULL;
    if (!ca_rotation_check_request(value, NULL))
        ca_rotation_declare(&next, &(struct ca_rotation_view){.members = NULL}, value, 0, NULL);
    assert(!json_int_or(0, next, "compromisedGeneration") || !json_int_or(0, next, "overlapSeconds"));
    json_decref(next);
}

static void as_envelope(json_t *value)
{
    uint8_t seed[crypto_sign_SEEDBYTES] = {0}, public[TX_KEY_SIZE], key[NODE_KEY_SIZE];
    char digits[2 * TX_KEY_SIZE + 1];
    crypto_sign_seed_keypair(public, key, seed);
    hex_encode(digits, public, sizeof(public));
    json_auto_t *bundle = json_pack("{s{si}}", "keyHistory", "generation", 1), *opened = NULL;
    json_auto_t *recipients = json_pack("{ss}", digits, "a");
    json_auto_t *envelope = key_envelope_make(bundle, recipients, key);
    json_object_update(envelope, value);
    int rc = key_envelope_open(&opened, envelope, key, NULL);
    assert(rc || json_equal(opened, bundle));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *value = json_parse_without_nul(data, size, NULL);
    as_request(value);
    if (json_is_object(value))
        as_envelope(value);
    return 0;
}
