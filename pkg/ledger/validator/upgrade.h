/*
 * The level of a cluster, as an object of the chain: the newest rules, formats and protocol in use
 * (program.h), which all nodes can.
 *
 *   katena.io / upgrades / current   {"level":1}
 *
 * Programs of a later level may come and go until the operator ends the upgrade, which raises the level: only
 * then begins what earlier programs can't read or check. Without the object the level is 0, that of the first
 * release, which does not know the object and keeps it like any other.
 */
#ifndef KATENA_VALIDATOR_UPGRADE_H
#define KATENA_VALIDATOR_UPGRADE_H

#include "chain/tx.h"
#include "state/state.h"

#include <stdbool.h>
#include <stdint.h>

bool upgrade_is_key(const struct resource_key *key);

/* before is the id of the transaction that made the object; may be NULL. */
uint32_t upgrade_level(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                       uint8_t before[TX_ID_SIZE]);

/* The same at a point of a block. 0, or an error of the store. */
int upgrade_level_at(struct state_view *view, uint32_t *level, struct err *err);

/* Raises the level, which is `from` now. It still has to be signed: see ledger_encode. */
struct tx *upgrade_tx(uint32_t level, uint32_t from, const uint8_t before[TX_ID_SIZE]);

#endif
