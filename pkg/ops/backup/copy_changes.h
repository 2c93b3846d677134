/*
 * Stores a file of a snapshot like copy_file, and with the same result, but reads only the chunks that have
 * changed since an earlier snapshot. One thread.
 */
#ifndef KATENA_BACKUP_COPY_CHANGES_H
#define KATENA_BACKUP_COPY_CHANGES_H

#include "backup/chunks.h"

#include <jansson.h>

/* before: what this process has got as *after for the same file, or NULL. *after is the caller's. ERR_METHOD:
 * the file system cannot tell what has changed, and nothing was done. */
int copy_changes(struct chunks *to, int fd, uint64_t size, const json_t *before, json_t **after,
                 struct buf *text, struct err *err);

#endif
