/* File systems in image files, mounted through loop devices. Any thread or process; the calls block. */
#ifndef KATENA_VOLUME_LOOP_IMAGE_H
#define KATENA_VOLUME_LOOP_IMAGE_H

#include "base/err.h"

#include <stdint.h>

/* Creates the mount point, and mounts the image there unless one is mounted. options begin with "loop". */
int loop_image_mount(const char *image, const char *point, const char *type, const char *options,
                     struct err *err);
/* Also removes the mount point. flags: of umount2. */
int loop_image_unmount(const char *point, int flags, struct err *err);

/* After the image has grown. *device, the path of its loop device, is the caller's. */
int loop_image_refresh_size(const char *point, char **device, struct err *err);

/* The same for all loop devices of an image, mounted or not. */
void loop_image_refresh_all(const char *image);

/* Returns a descriptor of a new loop device, or -1. The device lasts until nothing has it open. *device, its
 * path, is the caller's. */
int loop_image_attach(const char *image, char **device, struct err *err);
/* The same, but takes the loop device that the image has already, if any. */
int loop_image_open(const char *image, char **device, struct err *err);

/* Makes an image at least so large, without holes, and refreshes its loop devices. ERR_TOO_LARGE: see
 * pack/disk_reserve.h. */
int loop_image_allocate(const char *image, uint64_t bytes, struct err *err);

/* Turns the free space of the file system into holes of the image, as far as it can. */
void loop_image_trim(const char *point);

#endif
