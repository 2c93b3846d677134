/* Checks the part of the block log that the next start will read. */
#ifndef KATENA_BLOCKSTORE_LOG_CHECK_H
#define KATENA_BLOCKSTORE_LOG_CHECK_H

#include "blockstore/blockstore.h"

/* ERR_CORRUPT if that part is damaged; a torn last record is no damage. While any process has the store open
 * for writing, the end of the log changes, and nothing is checked. One thread at a time. */
int blockstore_check_log(struct blockstore *store, struct err *err);

#endif
