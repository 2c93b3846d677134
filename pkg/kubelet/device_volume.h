/* Local volumes whose path is a block device and whose claim wants files: the device is mounted below the
 * directory of each pod, and gets a file system first if it holds nothing. Any thread. */
#ifndef KATENA_KUBELET_DEVICE_VOLUME_H
#define KATENA_KUBELET_DEVICE_VOLUME_H

#include "kubelet/volume.h"

/* Mounts the device of spec, a PersistentVolume's, at place, which is made. A device that is only to be read
 * gets no file system. */
int device_volume_mount(const json_t *spec, const char *place, bool read_only, int cancel_fd,
                        struct err *err);

#endif
