/*
 * Finds the files in which two directories differ, from listings that may come from other nodes. A listing
 * has, for each entry in the order of pack/walk.h, its path, mode, size, modification time and checksum, and
 * ends with an empty path (pack/flow.h). Any thread; the calls block.
 */
#ifndef KATENA_REPLICATION_DIFF_H
#define KATENA_REPLICATION_DIFF_H

#include "replication/baseline.h"

#include <jansson.h>

#define DIFF_FILES_MAX 1000
#define DIFF_READ_MAX ((int64_t)64 << 20) /* a larger file is compared by its size and time */

int diff_list(const char *folder, struct progress *progress, struct sink to, struct err *err);

/*
 * *out, the caller's, is {"added", "removed", "changed": how many, "truncated", "files": [{"path", "change",
 * "current", "retained"}]}, where each side is {"type", "size", "modified"}. Added is what only the retained
 * folder has. Bytes of a path that are no UTF-8 are written \xNN. current NULL: there is no such folder.
 */
int diff_compare(const struct source *current, const struct source *retained, struct progress *progress,
                 json_t **out, struct err *err);

#endif
