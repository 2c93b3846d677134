/* Objects as they were at the newest final block, whatever later blocks did to them. Any thread. */
#ifndef KATENA_BLOCKSTORE_FINAL_STATE_H
#define KATENA_BLOCKSTORE_FINAL_STATE_H

#include "blockstore/blockstore.h"

#define BLOCKSTORE_AT_HEAD UINT64_MAX

struct blockstore_final_read {
    const struct resource_key *kinds; /* group and resource; the rest is NULL */
    size_t kind_count;
    void (*fn)(void *arg, const struct state_object *object); /* the object is valid during the call */
    void *arg;
};

/* Calls fn for each object of these kinds, in no order. *height is a block that is known to be final, or
 * BLOCKSTORE_AT_HEAD; it becomes the block that was read, which is a later one if the store knows of one. The
 * cost grows with the blocks that are not final. */
int blockstore_read_final(struct blockstore *store, const struct blockstore_final_read *read,
                          uint64_t *height, struct err *err);

#endif
