/*
 * Remembers where the images of size-limited and copy-on-write volumes are mounted, as links in
 * <data-dir>/volume-images. A class can put them anywhere, and the cleanup of a stopped node has no API to
 * ask.
 *
 * volume is a PersistentVolume of this node. Any thread; the calls are idempotent.
 */
#ifndef KATENA_VOLUME_IMAGE_MOUNTS_H
#define KATENA_VOLUME_IMAGE_MOUNTS_H

#include "base/err.h"

#include <jansson.h>

/* These do nothing for a volume without an image. */
int image_mounts_add(const char *data_dir, const json_t *volume, struct err *err);
void image_mounts_remove(const char *data_dir, const json_t *volume);

/* The paths of all images, as the members of a new object. */
json_t *image_mounts_list(const char *data_dir);

/* Unmounts all of them. The next pod of each mounts it again. */
void image_mounts_detach(const char *data_dir);

#endif
