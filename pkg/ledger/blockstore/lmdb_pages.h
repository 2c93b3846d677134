/*
 * Checks the page headers of data.mdb, which LMDB's API does not show. Reads ignore most of a page's flags,
 * but a wrong one makes a commit skip the page, or write beyond it. Any thread, also beside a writer.
 */
#ifndef KATENA_BLOCKSTORE_LMDB_PAGES_H
#define KATENA_BLOCKSTORE_LMDB_PAGES_H

#include "base/err.h"

struct blockstore;

/* All pages that are in use, at the rate of a scrub. ERR_CORRUPT: one is damaged or unreadable. */
int lmdb_check_pages(struct blockstore *store, struct err *err);

#endif
