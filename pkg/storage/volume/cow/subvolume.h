/*
 * Subvolumes of btrfs: their snapshots, and which parts of a file differ between two of these
 * (docs/internals/copy-on-write.md).
 *
 * A path may be a link to a subvolume. Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_SUBVOLUME_H
#define KATENA_VOLUME_SUBVOLUME_H

#include "base/buf.h"
#include "base/err.h"
#include "volume/cow/volume_snapshot.h"

#include <stdbool.h>
#include <stdint.h>

bool subvolume_is(const char *path);
/* Whether it is one, and a snapshot would have all of it: it has no subvolumes, and is no mount. */
bool subvolume_can_snapshot(const char *path);
/* Whether a directory is on btrfs. */
bool subvolume_can_create(const char *dir);
/* Writable by all, and on the disk. ERR_METHOD: its parent is not on btrfs, or this process may not. */
int subvolume_create(const char *path, struct err *err);

/* A text that tells a directory or a subvolume from all others beside it, and stays when it is renamed. The
 * caller's; NULL: there is none at that path. */
char *subvolume_identity(const char *path);
bool subvolume_has_identity(const char *path, const char *identity);

int subvolume_version(const char *path, struct volume_version *out, struct err *err);

/* Makes a read-only snapshot beside a subvolume, whose path has no links. There is one for each purpose,
 * which is any text; an earlier one is deleted. *snapshot, its path, is the caller's, also after a failure.
 */
int subvolume_snapshot_take(const char *path, const char *purpose, char **snapshot,
                            struct volume_version *version, struct err *err);
void subvolume_snapshot_delete(const char *snapshot);
/* Those in a directory, which a process that was killed has left. */
void subvolume_snapshots_delete_left(const char *dir);

/* PACK_PIECE bytes of a file that are not all in holes. Two with the same offset and fingerprint have the
 * same contents. That holds within one process only: a restored disk image uses fingerprints again. */
struct subvolume_piece {
    uint64_t offset, fingerprint;
};
/* Appends those of a file in a snapshot to an array, in order, and reads none of its data. It uses the file's
 * descriptor, and counts them with pack_charge. ERR_METHOD: the file is not on btrfs, or is overwritten in
 * place (chattr +C), or this process may not ask.
 *
 * The child process of pack/isolated.h must not do this: the same ioctl reads any small file of the file
 * system. */
struct pack_file;
int subvolume_list_pieces(const struct pack_file *file, uint64_t *memory, struct buf *pieces,
                          struct err *err);

#endif
