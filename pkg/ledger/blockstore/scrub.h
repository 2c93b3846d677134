/* The part of a scrub (damage.h) that reads only data.mdb. Any thread; damage can crash it. */
#ifndef KATENA_BLOCKSTORE_SCRUB_H
#define KATENA_BLOCKSTORE_SCRUB_H

#include "base/err.h"

struct blockstore;

/* blockstore_check_state, then the structure of all other tables. ERR_CORRUPT: data.mdb is damaged. */
int blockstore_check_tables(struct blockstore *store, struct err *err);

#endif
