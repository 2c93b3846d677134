/*
 * Decides which ids of old blocks stay in the index when the blocks are pruned. Pure.
 *
 * A returning validator may not know that its last blocks became final. Unless its peers know their hashes
 * and transactions, it considers these unreplicated and applies them again, over later changes. Validators
 * produce in turn, so it left soon after the last block that it produced. Its trail is the range of the chain
 * around the newest pruned block that it produced. The trail of a connected validator advances with the
 * pruning, and that of an absent one stays.
 */
#ifndef KATENA_BLOCKSTORE_RETAINED_IDS_H
#define KATENA_BLOCKSTORE_RETAINED_IDS_H

#include "base/buf.h"
#include "chain/block.h"

#define TRAIL_BEFORE 2048    /* blocks before that one */
#define TRAIL_AFTER 131072   /* blocks and transactions behind it, together */
#define RETAINED_IDS_MAX 512 /* then the oldest makes way */

struct trail {
    uint8_t producer[TX_KEY_SIZE];
    uint64_t made;  /* height of its block */
    uint64_t until; /* of the last one that belongs to it */
    uint64_t after; /* counted towards TRAIL_AFTER */
};

struct retained_ids {
    struct trail items[RETAINED_IDS_MAX];
    size_t count;
};

/* A block is forgotten; they come in their order. */
void retained_ids_pass(struct retained_ids *trails, const struct block_header *header);

/* Drops those of all other producers. */
void retained_ids_keep(struct retained_ids *trails, const uint8_t *keys, size_t count);

bool retained_ids_cover(const struct retained_ids *trails, uint64_t height);

/* Of each the key, then its numbers as u64. False: these are no trails. */
void retained_ids_encode(struct buf *out, const struct retained_ids *trails);
bool retained_ids_decode(struct retained_ids *out, const void *bytes, size_t len);

#endif
