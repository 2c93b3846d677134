/*
 * What users are warned about in the image of a volume: that it is almost full, or damaged.
 *
 * Any thread. Nothing is read from a mounted image, so no call waits for a replica whose I/O is suspended.
 */
#ifndef KATENA_VOLUME_IMAGE_HEALTH_H
#define KATENA_VOLUME_IMAGE_HEALTH_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

enum image_health { IMAGE_WELL, IMAGE_ALMOST_FULL, IMAGE_DAMAGED };

/* The image of a PersistentVolume of this node, the caller's; NULL: it has none. For a replica, only the
 * mount point of that name exists. */
char *image_health_file(const json_t *volume);

/* Unless it is well, *message becomes the caller's sentences with the problem and its remedy. volume needs
 * only its claimRef and its class. */
enum image_health image_health_of(const json_t *volume, const char *image, char **message);

/* The first notes on the image that its damage has been reported. The second is true once for such an image,
 * when it is mounted and has no errors. */
void image_health_note_report(const char *image);
bool image_health_take_repair(const char *image);

/* After an attempt to mount an ext4 image. The first is for a failure with errno, and returns its error. If
 * that is due to damage, the image counts as damaged until the second is called. */
int image_health_mount_failed(const char *image, struct err *err);
void image_health_mounted(const char *image);

#endif
