/* See bls.h. This is the only file that uses the library blst. */
#include "chain/bls.h"

#ifdef KATENA_BLS

#include <blst.h>
#include <sodium.h>
#include <string.h>

#define COMPRESSED_KEY_SIZE 48
#define NODE_KEY_SIZE 32

/* The ciphersuites of the draft: one for messages, one for proofs of possession. */
static const char message_suite[] = "BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_";
static const char proof_suite[] = "BLS_POP_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_";

int bls_require(struct err *err)
{
    (void)err;
    return 0;
}

static void derive(blst_scalar *out, const uint8_t secret_key[64])
{
    static const char purpose[] = "katena vote";
    blst_keygen(out, secret_key, crypto_sign_SEEDBYTES, (const byte *)purpose, sizeof(purpose));
}

static void sign(uint8_t out[BLS_SIGNATURE_SIZE], const blst_scalar *secret, const char *suite,
                 const void *message, size_t len)
{
    blst_p2 point;
    blst_hash_to_g2(&point, message, len, (const byte *)suite, strlen(suite), NULL, 0);
    blst_sign_pk_in_g1(&point, &point, secret);
    blst_p2_compress(out, &point);
}

/* The library checks that both points are in their groups, and that the key is not infinite. */
static bool verify(const uint8_t signature[BLS_SIGNATURE_SIZE], const blst_p1_affine *key, const char *suite,
                   const void *message, size_t len)
{
    blst_p2_affine point;
    return blst_p2_uncompress(&point, signature) == BLST_SUCCESS && !blst_p2_affine_is_inf(&point) &&
           blst_core_verify_pk_in_g1(key, &point, true, message, len, (const byte *)suite, strlen(suite),
                                     NULL, 0) == BLST_SUCCESS;
}

/* The draft's proof is a signature over the key. Ours is over the node's key, too, so that nobody can
 * register another one's. */
static void proof_message(uint8_t out[COMPRESSED_KEY_SIZE + NODE_KEY_SIZE], const blst_p1_affine *key,
                          const uint8_t node_key[NODE_KEY_SIZE])
{
    blst_p1_affine_compress(out, key);
    memcpy(out + COMPRESSED_KEY_SIZE, node_key, NODE_KEY_SIZE);
}

void bls_identity_make(struct bls_identity *out, const uint8_t secret_key[64])
{
    blst_scalar secret;
    blst_p1 point;
    blst_p1_affine key;
    uint8_t message[COMPRESSED_KEY_SIZE + NODE_KEY_SIZE];
    derive(&secret, secret_key);
    blst_sk_to_pk_in_g1(&point, &secret);
    blst_p1_to_affine(&key, &point);
    blst_p1_affine_serialize(out->key, &key);
    proof_message(message, &key, secret_key + crypto_sign_SEEDBYTES);
    sign(out->proof, &secret, proof_suite, message, sizeof(message));
    sodium_memzero(&secret, sizeof(secret));
}

bool bls_identity_check(const struct bls_identity *identity, const uint8_t node_key[32])
{
    blst_p1_affine key;
    uint8_t message[COMPRESSED_KEY_SIZE + NODE_KEY_SIZE], again[BLS_KEY_SIZE];
    if (blst_p1_deserialize(&key, identity->key) != BLST_SUCCESS)
        return false;
    /* The library takes the compressed form here, too, and leaves the rest of the bytes unread. */
    blst_p1_affine_serialize(again, &key);
    if (memcmp(again, identity->key, BLS_KEY_SIZE) != 0)
        return false;
    proof_message(message, &key, node_key);
    return verify(identity->proof, &key, proof_suite, message, sizeof(message));
}

void bls_sign(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t secret_key[64], const void *message, size_t len)
{
    blst_scalar secret;
    derive(&secret, secret_key);
    sign(out, &secret, message_suite, message, len);
    sodium_memzero(&secret, sizeof(secret));
}

bool bls_add(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t *const *signatures, size_t n)
{
    blst_p2 sum = {0}; /* the point at infinity */
    for (size_t i = 0; i < n; i++) {
        blst_p2_affine point;
        if (blst_p2_uncompress(&point, signatures[i]) != BLST_SUCCESS)
            return false;
        blst_p2_add_or_double_affine(&sum, &sum, &point);
    }
    blst_p2_compress(out, &sum);
    return true;
}

bool bls_verify(const uint8_t signature[BLS_SIGNATURE_SIZE], const uint8_t *const *keys, size_t n,
                const void *message, size_t len)
{
    blst_p1 sum = {0};
    blst_p1_affine key;
    for (size_t i = 0; i < n; i++) {
        if (blst_p1_deserialize(&key, keys[i]) != BLST_SUCCESS)
            return false;
        blst_p1_add_or_double_affine(&sum, &sum, &key);
    }
    blst_p1_to_affine(&key, &sum);
    return verify(signature, &key, message_suite, message, len);
}

#else

#include <assert.h>

int bls_require(struct err *err)
{
    return err_set(err, ERR_INVALID,
                   "this cluster aggregates its votes with BLS signatures, which this binary does not "
                   "support: build it with `./hack/build bls`, which creates build/bls/katena");
}

void bls_identity_make(struct bls_identity *out, const uint8_t secret_key[64])
{
    (void)out, (void)secret_key;
    assert(!"built without BLS");
}

bool bls_identity_check(const struct bls_identity *identity, const uint8_t node_key[32])
{
    (void)identity, (void)node_key;
    assert(!"built without BLS");
    return false;
}

void bls_sign(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t secret_key[64], const void *message, size_t len)
{
    (void)out, (void)secret_key, (void)message, (void)len;
    assert(!"built without BLS");
}

bool bls_add(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t *const *signatures, size_t n)
{
    (void)out, (void)signatures, (void)n;
    assert(!"built without BLS");
    return false;
}

bool bls_verify(const uint8_t signature[BLS_SIGNATURE_SIZE], const uint8_t *const *keys, size_t n,
                const void *message, size_t len)
{
    (void)signature, (void)keys, (void)n, (void)message, (void)len;
    assert(!"built without BLS");
    return false;
}

#endif
