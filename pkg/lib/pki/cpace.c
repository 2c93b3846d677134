/* See cpace.h. */
#include "pki/cpace.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#define DOMAIN "CPaceRistretto255"
#define KEY_DOMAIN DOMAIN "_ISK"
#define HASH_BLOCK_SIZE 128

/* The length is LEB128, which is one byte up to 127. */
static void hash_with_length(crypto_hash_sha512_state *state, const void *data, size_t len)
{
    assert(len <= CPACE_INPUT_MAX);
    const uint8_t prefix = (uint8_t)len;
    crypto_hash_sha512_update(state, &prefix, 1);
    crypto_hash_sha512_update(state, data, len);
}

static void derive_generator(uint8_t out[crypto_core_ristretto255_BYTES], struct cpace_input password,
                             struct cpace_input channel, struct cpace_input session)
{
    static const uint8_t zeros[HASH_BLOCK_SIZE];
    const size_t used = 1 + strlen(DOMAIN) + 1 + password.len + 1; /* of the first block */
    uint8_t hash[crypto_hash_sha512_BYTES];
    crypto_hash_sha512_state state;
    crypto_hash_sha512_init(&state);
    hash_with_length(&state, DOMAIN, strlen(DOMAIN));
    hash_with_length(&state, password.data, password.len);
    hash_with_length(&state, zeros, used < HASH_BLOCK_SIZE ? HASH_BLOCK_SIZE - used : 0);
    hash_with_length(&state, channel.data, channel.len);
    hash_with_length(&state, session.data, session.len);
    crypto_hash_sha512_final(&state, hash);
    crypto_core_ristretto255_from_hash(out, hash);
    explicit_bzero(hash, sizeof(hash));
}

void cpace_begin(struct cpace *out, const uint8_t scalar[CPACE_SCALAR_SIZE], struct cpace_input password,
                 struct cpace_input channel, struct cpace_input session)
{
    uint8_t generator[crypto_core_ristretto255_BYTES];
    derive_generator(generator, password, channel, session);
    memcpy(out->scalar, scalar, CPACE_SCALAR_SIZE);
    int is_identity = crypto_scalarmult_ristretto255(out->share, scalar, generator);
    assert(!is_identity);
    explicit_bzero(generator, sizeof(generator));
}

bool cpace_finish(uint8_t key[CPACE_KEY_SIZE], const struct cpace *own, enum cpace_role role,
                  const uint8_t other[CPACE_SHARE_SIZE], struct cpace_input session,
                  const struct cpace_input associated[2])
{
    uint8_t point[crypto_core_ristretto255_BYTES];
    if (crypto_scalarmult_ristretto255(point, own->scalar, other) != 0) /* not a point, or the identity */
        return false;
    const uint8_t *shares[] = {role == CPACE_INITIATOR ? own->share : other,
                               role == CPACE_INITIATOR ? other : own->share};
    crypto_hash_sha512_state state;
    crypto_hash_sha512_init(&state);
    hash_with_length(&state, KEY_DOMAIN, strlen(KEY_DOMAIN));
    hash_with_length(&state, session.data, session.len);
    hash_with_length(&state, point, sizeof(point));
    for (size_t i = 0; i < 2; i++) {
        hash_with_length(&state, shares[i], CPACE_SHARE_SIZE);
        hash_with_length(&state, associated[i].data, associated[i].len);
    }
    crypto_hash_sha512_final(&state, key);
    explicit_bzero(point, sizeof(point));
    return true;
}
