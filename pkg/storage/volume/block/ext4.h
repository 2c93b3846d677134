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

/* As detached_mount_open, for the one on a backing device. If the kernel has noted errors in it, e2fsck first
 * makes the repairs that are safe, for two minutes at most. */
int ext4_open(const char *backing, bool noatime);
/* Creates the mount point, and mounts the image there unless one is mounted. */
int ext4_mount_image(const char *image, const char *point, bool noatime, struct err *err);

/* Whether the kernel has noted errors in the one at a mount point, which e2fsck has not repaired since. */
bool ext4_has_errors(const char *point);
/* Whether the file system at a mount point, of any type, refuses writes, as after an I/O error. It tries one
 * only if the kernel has noted errors. */
bool ext4_has_failed(const char *point);

/* Whether this process may grow one that is mounted. */
int ext4_check_growable(struct err *err);
/* To that size, which its backing device has. */
int ext4_grow(const char *point, uint64_t bytes, struct err *err);

#endif
