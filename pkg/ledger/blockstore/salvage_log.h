/*
 * Finds the transactions in a damaged store's log that no other node may have, without its state: those of
 * blocks that are not final, and optionally the orphans. Any thread.
 */
#ifndef KATENA_BLOCKSTORE_SALVAGE_LOG_H
#define KATENA_BLOCKSTORE_SALVAGE_LOG_H

#include "blockstore/blocklog.h"

#include <stdbool.h>

typedef void salvage_tx_fn(void *arg, const void *encoded, size_t len);

/* Oldest first. What cannot be read is left out. The log does not tell which orphans have been replayed, so
 * it gives those of the last hour of the chain; deciding one again changes nothing. */
void salvage_log_transactions(struct blocklog *log, bool with_orphans, salvage_tx_fn *fn, void *arg);

/* The blocks that those transactions were in, with the rolled-back ones, from the log in dir. */
struct block;
typedef void salvage_block_fn(void *arg, const struct block *block);
void salvage_log_blocks(const char *dir, salvage_block_fn *fn, void *arg);

#endif
