/*
 * Aggregate certificates: quorum certificates with one BLS signature (bls.h). Their size is constant, except
 * for one bit per validator. In clusters that were created with this option, they replace the list of
 * signatures (vote.h) when more than VOTE_LIST_MAX validators are active.
 *
 *   u8 2 | statement as in vote.h | u16 size of the set | a bit for each validator of it | signature
 *
 * The set is all active validators, in ascending order of their Ed25519 keys. The lowest bit of the first
 * byte belongs to the first validator, and bits beyond the last validator are zero.
 *
 * The aggregate is made of signature shares: in addition to its vote, a validator signs the statement alone,
 * so that all sign the same bytes.
 */
#ifndef KATENA_CHAIN_VOTE_AGGREGATE_H
#define KATENA_CHAIN_VOTE_AGGREGATE_H

#include "chain/bls.h"
#include "chain/vote.h"

#define VOTE_CERTIFICATE_AGGREGATE 2
#define VOTE_LIST_MAX 32

struct vote_aggregate {
    struct vote statement; /* without validator and signature */
    size_t set_size;       /* 1 to VOTE_SIGNERS_MAX */
    uint8_t signers[VOTE_SIGNERS_MAX / 8];
    uint8_t signature[BLS_SIGNATURE_SIZE];
};

void vote_aggregate_encode(struct buf *out, const struct vote_aggregate *aggregate);

/* Checks the grammar only, and so needs no library. */
int vote_aggregate_decode(struct vote_aggregate *out, const uint8_t *bytes, size_t len, struct err *err);

bool vote_aggregate_has(const struct vote_aggregate *aggregate, size_t member);
size_t vote_aggregate_count(const struct vote_aggregate *aggregate); /* of signers */

/* What a validator signs for a certificate that the source is final: a checkpoint vote from it to a block in
 * the very next round. Who says it is known from the connection that it comes by. */
struct vote_share {
    uint64_t round; /* of the source */
    uint8_t source[HASH_SIZE];
    uint8_t target[HASH_SIZE];
    uint8_t signature[BLS_SIGNATURE_SIZE];
};

/* A node's signature for a certificate of this statement. */
void vote_share_sign(uint8_t out[BLS_SIGNATURE_SIZE], const struct vote *statement,
                     const uint8_t secret_key[64]);

/* keys has the BLS key of each validator of the set. */
bool vote_aggregate_verify(const struct vote_aggregate *aggregate, const uint8_t *const *keys);

/* Adds up the shares of a set (NULL: this validator has sent none), and verifies the sum. Only where that
 * does not hold is each share verified by itself; those that are wrong become NULL, and the rest is added up.
 * The number of signers; 0: there is no certificate. */
size_t vote_aggregate_make(struct vote_aggregate *out, const struct vote *statement,
                           const uint8_t *const *keys, const uint8_t **shares, size_t set_size);

#endif
