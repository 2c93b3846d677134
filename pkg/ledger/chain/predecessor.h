/*
 * Ordering inputs: how a transaction names another one that it must follow, although it changes other
 * objects.
 *
 * In a block, each transaction comes after those whose IDs are in its inputs (order.h), and an indirect input
 * is valid while its object exists, whatever ID it has. So an ordering input is an indirect input with the
 * predecessor's ID and the key of a namespace that cannot be deleted, in which the transaction writes
 * nothing. A producer includes the transaction only after its predecessor. Block validation does not check
 * this.
 *
 * Pure. All arguments are borrowed.
 */
#ifndef KATENA_CHAIN_PREDECESSOR_H
#define KATENA_CHAIN_PREDECESSOR_H

#include "chain/tx.h"

#define PREDECESSOR_KEYS 3

/* The keys that an ordering input may have. */
extern const struct resource_key predecessor_keys[PREDECESSOR_KEYS];

/* Whether this input is an ordering input of the transaction, or would be one if it were added. */
bool predecessor_is_input(const struct tx *tx, const struct tx_input *input);

#endif
