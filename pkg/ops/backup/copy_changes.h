/*
 * Stores a file of a snapshot like copy_file, and with the same result, but reads only the chunks that have
 * changed since an earlier snapshot. One thread.
 */
#ifndef KATENA_BACKUP_COPY_CHANGES_H
#define KATENA_BACKUP_COPY_CHANGES_H

#include "backup/chunks.h"
#include "pack/isolated.h"

#include <jansson.h>

#define COPY_PIECE_COST 64 /* of memory, for the names of a piece's chunks */

/* before: what this process has got as *after for the same file, or NULL. *after is the caller's. memory is
 * as for pack_charge. ERR_METHOD: the file system cannot tell what has changed, and nothing was done. */
int copy_changes(struct chunks *to, const struct pack_file *file, uint64_t *memory, const json_t *before,
                 json_t **after, struct buf *text, struct err *err);

#endif
