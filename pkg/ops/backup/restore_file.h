/*
 * Restores one file or directory from the copy of a volume into a directory that pods may be writing to. It
 * is unpacked into a hidden directory there and then renamed, so it appears complete or not at all. No
 * symbolic link is followed. One call at a time for each directory; threads and errors as in repository.h.
 */
#ifndef KATENA_BACKUP_RESTORE_FILE_H
#define KATENA_BACKUP_RESTORE_FILE_H

#include "backup/repository.h"

/* request: {"copy", "path", "as": another path, "overwrite", "dryRun"}. Adds to result the "path", the number
 * of "files" and "bytes", whether it "exists", and the name that the "previous" one has been given.
 * ERR_EXISTS: it exists, and is not to be overwritten. */
int restore_file(struct repository *vault, const json_t *request, const char *folder, json_t *result,
                 struct err *err);

#endif
