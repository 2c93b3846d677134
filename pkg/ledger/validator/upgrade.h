/*
 * The feature level of a cluster, as an object of the chain: the newest rules, formats and protocol in use
 * (program.h), which all nodes support.
 *
 *   katena.io / upgrades / current   {"level":1}
 *
 * Binaries with a higher level can be installed and rolled back until the operator finishes the upgrade,
 * which raises the level. Only then do nodes use anything that earlier releases cannot read or validate.
 * Where no earlier release has run, the first feature that needs a level raises it instead.
 * Without the object the level is 0, that of 0.1.0, which does not know the object and stores it like any
 * other.
 */
#ifndef KATENA_VALIDATOR_UPGRADE_H
#define KATENA_VALIDATOR_UPGRADE_H

#include "chain/tx.h"
#include "state/state.h"

#include <stdbool.h>
#include <stdint.h>

extern const struct resource_key upgrade_key;
bool upgrade_is_key(const struct resource_key *key);

/* What that object says: the level, and when it has reached PROGRAM_LEVEL_VOIDING and PROGRAM_LEVEL_STAGED
 * (INT64_MAX: it has not). */
uint32_t upgrade_level_of(const struct state_object *object);
int64_t upgrade_voiding_since_us(const struct state_object *object);
int64_t upgrade_staged_since_us(const struct state_object *object);

/* before is the id of the transaction that made the object; may be NULL. */
uint32_t upgrade_level(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                       uint8_t before[TX_ID_SIZE]);

/* The same at a point of a block. 0, or an error of the store. */
int upgrade_level_at(struct state_view *view, uint32_t *level, struct err *err);

/* Raises the level, which is `from` now. It still has to be signed: see ledger_encode. */
struct tx *upgrade_tx(uint32_t level, uint32_t from, const uint8_t before[TX_ID_SIZE]);

#endif
