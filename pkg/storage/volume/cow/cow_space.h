/*
 * The disk space of the image of a copy-on-write volume. What btrfs has allocated is preallocated in the
 * image, so that a full host disk causes no I/O errors. The rest is a hole about as large as the host's free
 * space, so that the volume can grow like a directory (docs/internals/copy-on-write.md#disk-space).
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_COW_SPACE_H
#define KATENA_VOLUME_COW_SPACE_H

#include "base/err.h"

#include <stdint.h>

#define COW_SPACE_STEP (UINT64_C(256) << 20) /* the smallest that btrfs can be told to allocate at once */

/* After each mount. Linux before 5.19 keeps to steps of 1 GiB. */
void cow_space_set_step(const char *point);

/* Preallocates, frees and resizes as needed. *allocation begins as 0, and spares the next call the first two
 * if nothing has changed. */
int cow_space_adjust(const char *image, const char *point, uint64_t *allocation, struct err *err);

/* Pure: the size for a file system, or its present one. allocated: bytes; end: the offset behind the last of
 * them; available: what the host can give beside them. */
uint64_t cow_space_plan(uint64_t size, uint64_t allocated, uint64_t end, uint64_t available);

#endif
