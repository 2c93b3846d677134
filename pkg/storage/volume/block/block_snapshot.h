/*
 * Temporary snapshots of a block device, by the device mapper (docs/internals/copy-on-write.md).
 *
 * A file system is mounted from an *origin*, which passes I/O on to the *backing* device, except discards.
 * While a snapshot exists, the kernel saves each chunk to an unnamed file before it is first overwritten. If
 * that fails, the snapshot becomes invalid, and the write goes on. Origins and snapshots last until nothing
 * has them open, so neither a crash nor an unmount leaves anything to clean up.
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_BLOCK_SNAPSHOT_H
#define KATENA_VOLUME_BLOCK_SNAPSHOT_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* ---- origins ---- */

/* Returns a descriptor of the origin of a backing device, which is created if there is none. *path, that of
 * the origin, is the caller's. -1: this host cannot make one, so mount the backing device itself. */
int block_origin_open(const char *backing, char **path, struct err *err);
bool block_is_origin(dev_t device);

/* These do nothing for other devices. The first takes the present size of the backing device, and waits for
 * the I/O in flight. The second ends all snapshots, and passes discards on until the first is called. */
int block_origin_refresh(dev_t origin, struct err *err);
int block_origin_allow_discards(dev_t origin, struct err *err);

/* Differs between two origins, and after each write. */
int block_origin_version(dev_t origin, char *text, size_t size, struct err *err);

/* So that a backing device can be closed: ends its snapshots, and removes its origin. With force, an origin
 * that is still open is detached from it, and gives I/O errors from then on. */
void block_release(const char *backing, bool force);

/* ---- snapshots ---- */

/* Returns a descriptor of a snapshot that has not begun yet, or -1. Its file will be in dir, and take half of
 * the available space at most. ERR_TOO_LARGE: that would be too little. */
int block_snapshot_create(dev_t origin, const char *dir, dev_t *out, struct err *err);
/* From now on it stays as it is, once block_origin_refresh has waited for the writes in flight. */
int block_snapshot_begin(dev_t snapshot, struct err *err);
/* Whether all that has been read from it so far was right. ERR_TOO_LARGE: it has run out of space. */
int block_snapshot_check(dev_t snapshot, struct err *err);

#endif
