/* Adopts rolled-back transactions (orphans) that come from another store. */
#ifndef KATENA_BLOCKSTORE_ADOPT_H
#define KATENA_BLOCKSTORE_ADOPT_H

#include "blockstore/blockstore.h"

/* Makes a transaction an orphan, durably, unless the chain has it in any form or it has been one before. By
 * the thread that commits. */
int blockstore_adopt_orphan(struct blockstore *store, const struct tx *tx, struct err *err);

#endif
