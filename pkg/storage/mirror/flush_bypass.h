/*
 * A device above DRBD that passes reads and writes on to it, and sends flushes straight to the replica's
 * image. DRBD 8.4 never completes an empty flush that the local disk finishes while I/O is suspended, and
 * would not pass it on to the peer anyway (docs/internals/mirrored-volumes.md).
 *
 * The device lasts until nothing has it open. Any thread; the calls block.
 */
#ifndef KATENA_MIRROR_FLUSH_BYPASS_H
#define KATENA_MIRROR_FLUSH_BYPASS_H

#include "base/err.h"

#include <stdbool.h>

/* Returns a descriptor that keeps *device, the caller's, from being removed until it is mounted. If this host
 * cannot make a bypass, *device is DRBD's, and the descriptor is -1. */
int flush_bypass_open(const char *drbd, const char *image, char **device);
/* Gives it the present size of DRBD's device. Does nothing if there is none. */
int flush_bypass_refresh(const char *drbd, struct err *err);
/* As block_release, for all that is above DRBD's device. */
void flush_bypass_release(const char *drbd, bool force);

#endif
