/*
 * A spool file on this node's disk, which buffers data for a target when its source cannot wait for the
 * upload. The file has no name, so it leaves nothing behind. One thread.
 */
#ifndef KATENA_BACKUP_SPOOL_H
#define KATENA_BACKUP_SPOOL_H

#include "base/err.h"

#include <stdint.h>
#include <stdio.h>

struct spool {
    const char *dir;
    FILE *file; /* from the first piece on */
};
void spool_free(struct spool *spool);
#define spool_auto __attribute__((cleanup(spool_free)))

/* Both refuse the last room on the disk, which the chain needs. */
int spool_check_room(const char *dir, uint64_t bytes, struct err *err);
int spool_add(struct spool *spool, const void *bytes, size_t len, struct err *err);

/* Gives the pieces to fn in their order, until it fails. */
typedef int (*piece_fn)(void *arg, const void *bytes, size_t len, struct err *err);
int spool_read(struct spool *spool, piece_fn fn, void *arg, struct err *err);

#endif
