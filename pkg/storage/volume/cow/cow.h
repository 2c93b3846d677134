/*
 * The directories of copy-on-write volumes (docs/internals/copy-on-write.md). On btrfs such a directory is a
 * subvolume. Elsewhere it is a symbolic link to a directory in an image, which is in .images/ beside it. The
 * link is absolute, so it can be renamed like a directory. It exists for as long as the image does, and
 * dangles while that is not mounted.
 *
 * Any thread; the calls block, and are idempotent.
 */
#ifndef KATENA_VOLUME_COW_H
#define KATENA_VOLUME_COW_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define COW_IMAGES ".images"
#define COW_ID_LEN 12
/* Appended to the mount point: the image; or that of a mirrored volume, which only storage/mirror mounts. */
#define COW_IMAGE ".img"
#define COW_REPLICA ".replica"
/* Of btrfs. Reading would count as a change without noatime, and discards would undo the preallocation. */
#define COW_MOUNT_OPTIONS "noatime,nodiscard"

/* An image of ext4 is preallocated, and holds the capacity of its claim. One of btrfs is sparse, and grows
 * with its files; it is made only for volumes from before STORAGE_EXT4_LEVEL. */
enum cow_format { COW_BTRFS, COW_EXT4 };
/* For the next image of a PersistentVolume. What an existing one has is read from its file. */
enum cow_format cow_format_of(const json_t *volume);
/* The free disk space that a new image for so many bytes needs. */
uint64_t cow_space_needed(enum cow_format format, uint64_t bytes);

/* Creates an empty one for so many bytes; the second never a subvolume of the host. A plain directory at that
 * path stays. ERR_METHOD, with the reason: this node cannot, and nothing is left at the path. */
int cow_make(const char *path, enum cow_format format, uint64_t bytes, struct err *err);
int cow_make_image(const char *path, enum cow_format format, uint64_t bytes, struct err *err);

/* What the PersistentVolume asks for (LOCAL_COPY_ON_WRITE), or a plain directory if the node cannot. bytes:
 * of the files that it is to be filled with, if that is known. A shared volume always gets an image, since
 * NFS gives access to a whole file system. */
int cow_make_directory(const json_t *volume, const char *path, uint64_t bytes, struct err *err);

/* After a restore has filled that. A volume that was a directory or a subvolume may have more than its
 * capacity. So an ext4 image is replaced by an empty plain directory, and the result is true. */
bool cow_replace_full_image(const json_t *volume);

/* The image that a path leads into, the caller's; NULL: it is not such a link. */
char *cow_image_of(const char *path);

/* Whether it leads into a replica of a mirrored volume; or into an ext4 image that is no replica. */
bool cow_is_replica(const char *path);
bool cow_is_ext4(const char *path);
/* The second, and the image was made for less than that capacity. */
bool cow_is_smaller(const char *path, int64_t capacity);

/* A static sentence for users; NULL: its node can take snapshots of it. */
const char *cow_why_no_snapshots(const char *path);

/* The parts of cow_make: the path of the volume's directory in a mount point, the caller's; an empty file in
 * COW_IMAGES; a file system of that file's size; and that directory. */
char *cow_data_in(const char *point);
int cow_create_file(const char *path, struct err *err);
int cow_format(const char *path, enum cow_format format, struct err *err);
int cow_make_data(const char *point, struct err *err);

/* These do nothing for other paths. */
int cow_open(const char *path, struct err *err);
void cow_close(const char *path); /* for the trash: returns its free space to the host, and unmounts it */
int cow_reopen(const char *path, struct err *err); /* after that. ERR_TOO_LARGE: the space is gone */
int cow_grow(const char *path, int64_t capacity, struct err *err); /* nor for an image of btrfs */
int cow_delete_image(const char *path, struct err *err);

/* Removes the directory of any volume, with its data. */
int cow_remove(const char *path, struct err *err);
/* Returns whether it was empty, and is gone. */
bool cow_remove_if_empty(const char *path);

/* At the start of a node: mounts those in a directory, and deletes their leftover snapshots. Logs
 * failures. */
void cow_open_all(const char *dir);

/* For a mounted image, every few seconds: preallocates it, and for btrfs see cow_space_adjust. If I/O errors
 * have made it read-only, it is mounted again once no container has it. */
int cow_maintain(const char *image, uint64_t *allocation, struct err *err);

#endif
