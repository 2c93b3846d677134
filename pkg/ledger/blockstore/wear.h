/* An estimate of what a store has sent to its block device, from the blocks that it has. Any thread. */
#ifndef KATENA_BLOCKSTORE_WEAR_H
#define KATENA_BLOCKSTORE_WEAR_H

#include <stdint.h>

struct blockstore;

/* The bytes for the blocks after that time, and for the vote records between them. Reads their headers.
 * Blocks whose bodies are pruned count like the others; those before the store's snapshot do not count. */
int64_t blockstore_estimate_writes(struct blockstore *store, int64_t since_us);

#endif
