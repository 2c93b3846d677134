/*
 * The objects of the chain through which the cluster's keys are replaced, and the stamp by which a
 * transaction shows that its node had the new keys (docs/internals/key-rotation.md).
 *
 *   katena.io / keyrotations / current    the newest rotation that was requested
 *   katena.io / keyrotations / keys       the newest keys, encrypted for the members
 *   katena.io / keyrotations / enforced   the generation below which transactions are refused
 *
 * Each names its chain, and does not count in another one, as after a restore or a reset. Pure.
 */
#ifndef KATENA_VALIDATOR_ROTATION_H
#define KATENA_VALIDATOR_ROTATION_H

#include "chain/tx.h"
#include "state/state_store.h"

#include <jansson.h>

#define ROTATION_GENERATION_MAX UINT16_MAX
#define ROTATION_STAMP_SIZE 11 /* the beginning of a transaction's nonce */
#define ROTATION_SECRET_SIZE 32

extern const struct resource_key rotation_current_key, rotation_keys_key, rotation_enforced_key;

bool rotation_is_key(const struct resource_key *key);

/* The content of one of them, the caller's. NULL: it belongs to another chain. */
json_t *rotation_parse(const struct state_object *object, const uint8_t chain_id[TX_ID_SIZE]);

/* The generation of the newest rotation that was requested because of a compromise; 0: there is none. It is
 * in the chain before the keys of that generation are created. */
uint32_t rotation_compromised(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                              const uint8_t chain_id[TX_ID_SIZE]);
uint32_t rotation_compromised_in(const json_t *current); /* the content of `current`, or NULL */

/* generation is that of the newest compromise, and secret a key that was created for it. The stamp is valid
 * only for its signer, so that nobody can copy one from a block. */
void rotation_stamp(uint8_t out[ROTATION_STAMP_SIZE], uint32_t generation,
                    const uint8_t secret[ROTATION_SECRET_SIZE], const uint8_t signer[TX_KEY_SIZE]);

/* Whether a producer may include the transaction while a generation is enforced; 0: none is. */
bool rotation_admits(const struct tx *tx, uint32_t enforced);

#endif
