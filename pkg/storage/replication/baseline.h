/*
 * Baselines: checksums of a directory at the time when a volume failed over to it, from which each replica
 * later counts the bytes that it has changed since. They are stored in a file beside the directory:
 * BASELINE_MAGIC, then pairs of numbers (pack/flow.h), sorted by the first:
 *
 *     hash of a file's path                        its size
 *     hash of a file's size and modification time  0
 *     hash of a path, an offset and a block        0; blocks of zeros are left out
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_REPLICATION_BASELINE_H
#define KATENA_REPLICATION_BASELINE_H

#include "pack/isolated.h"
#include "volume/local/image_demand.h"

#include <stdatomic.h>

#define BASELINE_MAGIC "katbase1"
#define BASELINE_MAX ((size_t)64 << 20) /* what does not fit counts as changed, for all replicas alike */

/* Both members may be NULL. waiting is written no bytes now and then, and its failure ends the work. */
struct progress {
    const atomic_bool *stopping;
    const struct sink *waiting;
    int64_t signalled_us;
};
int progress_check(struct progress *progress, struct err *err);
struct pack_heartbeat progress_heartbeat(struct progress *progress);

int baseline_make(const char *folder, struct progress *progress, struct buf *out, struct err *err);
/* The bytes that were appended, overwritten or are in new files. Removing and renaming count nothing. */
int baseline_count(const struct buf *baseline, const char *folder, struct progress *progress,
                   int64_t *changed, struct err *err);
/* The bytes in a folder's files, without holes. */
int baseline_size(const char *folder, struct progress *progress, int64_t *bytes, struct err *err);
/* Adds what they would take in an image. */
int baseline_demand(const char *folder, struct progress *progress, struct image_demand *demand,
                    struct err *err);

#endif
