/*
 * Mounts a block device as a file system below each pod's directory, and formats it first if it is blank. Any
 * thread.
 */
#ifndef KATENA_VOLUME_DEVICE_VOLUME_H
#define KATENA_VOLUME_DEVICE_VOLUME_H

#include "volume/volume.h"

struct device_volume {
    const char *device;
    const char *fs_type;   /* "": whatever it has, and ext4 if it has none */
    const json_t *options; /* of mount; may be NULL */
    bool writes;           /* else it gets no file system */
    /* Other hosts may have used it, or be using it. It is blank only if it begins with zeros, and if it
     * cannot be written, who writes gets no mount that only reads. */
    bool foreign;
};

/* Mounts it at place, which is made. */
int device_volume_mount(const struct device_volume *volume, const char *place, int cancel_fd,
                        struct err *err);

#endif
