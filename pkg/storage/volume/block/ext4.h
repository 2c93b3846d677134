/*
 * The ext4 file systems of images and replicas (docs/internals/copy-on-write.md). They are mounted through an
 * origin of block_snapshot.h if the host has the device mapper. Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_EXT4_H
#define KATENA_VOLUME_EXT4_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

#define EXT4_SUPERBLOCK_OFFSET 1024
#define EXT4_SUPERBLOCK_SIZE 1024
/* A new image is all zeros. Zeroing its inode tables again would punch holes into it. */
#define EXT4_MOUNT_OPTION "noinit_itable"

/* The size of the image for a claim, with a share for the file system's own data. */
uint64_t ext4_image_size(int64_t capacity);

/* The size of the one in a file or a device; 0: there is none. It may lag behind an expansion. */
uint64_t ext4_size_in(const char *path);
bool ext4_is_in(const char *path);
/* Whether a superblock is that of one which was unmounted, and so changes before any other block does. */
bool ext4_is_clean(const unsigned char superblock[EXT4_SUPERBLOCK_SIZE]);

/* The file is new, and has its size. */
int ext4_format(const char *file, struct err *err);

/* Returns a descriptor that keeps *device, the caller's, from being removed until it is mounted. That is the
 * origin of a backing device; or that device itself, and the descriptor is -1. */
int ext4_open_device(const char *backing, char **device);
/* Creates the mount point, and mounts the image there unless one is mounted. */
int ext4_mount_image(const char *image, const char *point, bool noatime, struct err *err);

/* Whether this process may grow one that is mounted. */
int ext4_check_growable(struct err *err);
/* To that size, which its backing device has. */
int ext4_grow(const char *point, uint64_t bytes, struct err *err);

#endif
