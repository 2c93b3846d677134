/* What katena chain shows of key locks. Only signatures that verify are shown. */
#ifndef KATENA_CMD_CHAIN_LOCKS_H
#define KATENA_CMD_CHAIN_LOCKS_H

#include "chain/tx.h"

#include <jansson.h>

/* An array with an item for each object that the transaction locks, or changes with an authorization: its
 * key, "transaction", "action", "user" and "signers". The caller owns it. */
json_t *chain_locks_json(const struct tx *tx);

/* Prints a line for each such item. */
void chain_locks_print(const char *label, const json_t *items);

#endif
