/*
 * The disk space of the image of a copy-on-write volume. The part of the file system that cannot be taken
 * away by shrinking it is preallocated in the image, so that a full host disk causes no I/O errors. The rest
 * is a hole about as large as the host's free space, so that the volume can grow like a directory
 * (docs/internals/copy-on-write.md#disk-space).
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_COW_SPACE_H
#define KATENA_VOLUME_COW_SPACE_H

#include "base/err.h"

#include <stdint.h>

#define COW_SPACE_STEP (UINT64_C(256) << 20) /* the smallest that btrfs can be told to allocate at once */

/* After each mount. btrfs refuses it in a file system of less than ten steps, where its own steps are
 * smaller. Linux before 5.19 keeps to steps of 1 GiB. */
void cow_space_set_step(const char *point);

/* Preallocates, frees and resizes as needed. *allocation begins as 0, and spares the next call the first two
 * if nothing has changed. */
int cow_space_adjust(const char *image, const char *point, uint64_t *allocation, struct err *err);

/* Pure: the size for a file system, or its present one. least: the size to which it can shrink without moving
 * data; available: what the host can give beside that. */
uint64_t cow_space_plan(uint64_t size, uint64_t least, uint64_t available);

#endif
