/*
 * Aggregate signatures: BLS over the curve BLS12-381, with public keys in G1, signatures in G2, and proofs of
 * possession (draft-irtf-cfrg-bls-signature). Any number of signatures of one message aggregate into one
 * signature, which is verified in one step against the aggregate of the keys.
 *
 * The underlying library, blst, is optional: `./hack/build bls` builds with it. Without it bls_require
 * returns an error, and nothing else here may be called.
 *
 * A node's secret key is derived from its Ed25519 key, so there is no second key to store. Pure; any thread.
 */
#ifndef KATENA_CHAIN_BLS_H
#define KATENA_CHAIN_BLS_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BLS_KEY_SIZE 96       /* not compressed: to add up many keys takes no square roots */
#define BLS_SIGNATURE_SIZE 96 /* compressed */

/* A public key, and the proof that a node has the secret one. Without it a liar could choose, as a key, the
 * difference between one of its own and the others', and then sign for all of them alone. */
struct bls_identity {
    uint8_t key[BLS_KEY_SIZE];
    uint8_t proof[BLS_SIGNATURE_SIZE];
};

/* 0, or ERR_INVALID: this program was built without the library. The message says how to build it. */
int bls_require(struct err *err);

/* secret_key is a node's, in libsodium's form of Ed25519. */
void bls_identity_make(struct bls_identity *out, const uint8_t secret_key[64]);

/* Whether the key is one, in its one encoding, and the proof that of the node with this Ed25519 key. */
bool bls_identity_check(const struct bls_identity *identity, const uint8_t node_key[32]);

void bls_sign(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t secret_key[64], const void *message, size_t len);

/* Adds up n signatures, at least one. False: one of them is none. Whether they hold is not looked at. */
bool bls_add(uint8_t out[BLS_SIGNATURE_SIZE], const uint8_t *const *signatures, size_t n);

/* Whether a signature is the sum of those of the n keys, at least one, over this message. The keys are of
 * identities that were checked. */
bool bls_verify(const uint8_t signature[BLS_SIGNATURE_SIZE], const uint8_t *const *keys, size_t n,
                const void *message, size_t len);

#endif
