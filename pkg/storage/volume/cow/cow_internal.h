/*
 * Shared by cow.c, which mounts and removes images, and cow_make.c, which creates them. With the link
 * PARENT/NAME go
 *
 *     PARENT/.images/ID.img       the image; ID.new while it is formatted
 *     PARENT/.images/ID           its mount point
 *     PARENT/.images/ID/data-ID   the directory, whose name tells its mounts from those of other volumes
 */
#ifndef KATENA_VOLUME_COW_INTERNAL_H
#define KATENA_VOLUME_COW_INTERNAL_H

#include "volume/cow/cow.h"

/* The caller's; NULL: the path is not a link into an image. */
char *cow__mount_point_of(const char *path);
int cow__mount_at(const char *point, struct err *err);

#endif
