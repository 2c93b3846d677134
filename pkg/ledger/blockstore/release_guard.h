/*
 * Keeps releases before 0.11.0 out of a store that has staged blocks or claims of the majority.
 *
 * They check the cluster's level only after they have opened the store, and would take these for damage: they
 * would set the chain aside and try to fetch another one. They look for a directory of this name first
 * (import.c), and exit with nothing touched if it is a file.
 */
#ifndef KATENA_BLOCKSTORE_RELEASE_GUARD_H
#define KATENA_BLOCKSTORE_RELEASE_GUARD_H

#include "base/err.h"

struct blockstore;

/* Writes the file durably, unless it is there. The committing thread. */
int release_guard_ensure(struct blockstore *store, struct err *err);

#endif
