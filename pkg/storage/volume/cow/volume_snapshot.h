/*
 * A temporary snapshot of a volume's directory, from which it is copied while its pods run
 * (docs/internals/copy-on-write.md). The directory is a subvolume of btrfs, or is in an ext4 image that is
 * mounted through the device mapper. A path may be a link to it.
 *
 * The steps are: flush, prepare, freeze the pods, take, thaw them, open, read, check, delete. One thread for
 * each snapshot; the calls block.
 */
#ifndef KATENA_VOLUME_VOLUME_SNAPSHOT_H
#define KATENA_VOLUME_VOLUME_SNAPSHOT_H

#include "base/err.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Differs between two volumes, and after any change that has been synced. */
struct volume_version {
    char text[56];
};

/* Begins as zeros. */
struct volume_snapshot {
    char *path; /* of the directory, once it is open. It may be valid only in this process */
    struct volume_version version;
    int64_t synced_us; /* by the wall clock: it has all that was written before */

    char *source;
    const char *purpose;
    dev_t origin, device; /* of the device mapper; 0: it is of a subvolume */
    int device_fd, root_fd;
};

bool volume_can_snapshot(const char *path);
/* Syncs until little is left to write, so that taking a snapshot right afterwards is quick. */
int volume_flush(const char *path, const atomic_bool *stop, struct volume_version *out, struct err *err);

/* purpose is any text that outlives the snapshot. A volume has one snapshot for each. ERR_TOO_LARGE: the
 * disk has no space for it. */
int volume_snapshot_prepare(struct volume_snapshot *out, const char *path, const char *purpose,
                            struct err *err);
int volume_snapshot_take(struct volume_snapshot *snapshot, struct err *err);
int volume_snapshot_open(struct volume_snapshot *snapshot, struct err *err);
/* Returns rc, the result of reading it, unless the snapshot has become invalid. Files can then be missing
 * without any error, so the copy counts only if this returns 0. */
int volume_snapshot_check(const struct volume_snapshot *snapshot, int rc, struct err *err);
void volume_snapshot_delete(struct volume_snapshot *snapshot);

#endif
