/*
 * A hold keeps blocks from being pruned, however old they are. It is the file DIR/hold, because after a long
 * downtime the first commit prunes before any reader of these blocks has started. Set it on one thread at a
 * time; read it on any.
 */
#ifndef KATENA_BLOCKSTORE_HOLD_H
#define KATENA_BLOCKSTORE_HOLD_H

#include "blockstore/blockstore.h"

#define BLOCKSTORE_NO_HOLD INT64_MAX

/* Keeps the blocks from this time on, with the versions that they replaced. Writes only if that is a change.
 */
int blockstore_hold(struct blockstore *store, int64_t from_us, struct err *err);
int64_t blockstore_held_us(const struct blockstore *store);

/* Changes within this time after a pruned block may lack the versions that they replaced. */
int64_t blockstore_prune_margin_us(struct blockstore *store);

#endif
