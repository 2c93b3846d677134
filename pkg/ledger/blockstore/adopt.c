/* See adopt.h. */
#include "blockstore/adopt.h"

#include "blockstore/blockstore_internal.h"

int blockstore_adopt_orphan(struct blockstore *store, const struct tx *tx, struct err *err)
{
    uint64_t height;
    uint32_t index;
    struct err absent;
    bool known = blockstore_height_of_tx(store, tx->id, &height, &index, &absent) != ERR_NOT_FOUND ||
                 blockstore_height_of_rebased(store, tx->id, &height, &index, &absent) != ERR_NOT_FOUND ||
                 blockstore_was_abandoned(store, tx->id);
    return known ? 0 : blockstore_put_orphan(store, tx, err);
}
