/* Mounts that are in no mount namespace. Any thread; the call blocks. */
#ifndef KATENA_VOLUME_DETACHED_MOUNT_H
#define KATENA_VOLUME_DETACHED_MOUNT_H

/* Returns a descriptor of the root of a device's file system, or -1 with errno. The mount has one option
 * and the given MOUNT_ATTR flags. It ends when the descriptor is closed, unless move_mount has
 * attached it. */
int detached_mount_open(const char *type, const char *device, const char *option, unsigned attributes);

#endif
