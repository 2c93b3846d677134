/*
 * The directories of copy-on-write volumes (docs/internals/copy-on-write.md). On btrfs such a directory is a
 * subvolume. Elsewhere it is a symbolic link to a subvolume in a btrfs image, which is in .images/ beside it.
 * The link is absolute, so it can be renamed like a directory. It exists for as long as the image does, and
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
/* Reading would count as a change without noatime, and discards would undo the preallocation. */
#define COW_MOUNT_OPTIONS "noatime,nodiscard"

/* Creates an empty one for about so many bytes. A plain directory at that path stays. ERR_METHOD, with the
 * reason: this node cannot, and nothing is left at the path. */
int cow_make(const char *path, uint64_t bytes, struct err *err);

/* What the PersistentVolume asks for (LOCAL_COPY_ON_WRITE), or a plain directory if the node cannot. A shared
 * volume always gets an image, since NFS gives access to a whole file system. */
int cow_make_directory(const json_t *volume, const char *path, uint64_t bytes, struct err *err);

/* The image that a path leads into, the caller's; NULL: it is not such a link. */
char *cow_image_of(const char *path);

/* Whether it leads into a replica of a mirrored volume. */
bool cow_is_replica(const char *path);

/* Whether it leads into a mounted image or replica that is about to run out of space. It reads nothing from
 * that, so it does not wait for a replica whose I/O is suspended. */
bool cow_is_almost_full(const char *path, uint64_t *free_bytes);
/* For the warnings about that. */
#define COW_SPACE_ADVICE                                                                              \
    "Scattered updates can take twice the size of the files. Delete data, expand the claim if it is " \
    "mirrored, or else free space on the node's disk"

/* The parts of cow_make: the subvolume in a mount point, the caller's; an empty file in COW_IMAGES; and a
 * file system of that file's size. */
char *cow_subvolume_in(const char *point);
int cow_create_file(const char *path, struct err *err);
int cow_format(const char *path, struct err *err);

/* These do nothing for other paths. */
int cow_open(const char *path, struct err *err);
void cow_close(const char *path); /* for the trash: returns its free space to the host, and unmounts it */
int cow_delete_image(const char *path, struct err *err);

/* Removes the directory of any volume, with its data. */
int cow_remove(const char *path, struct err *err);
/* Returns whether it was empty, and is gone. */
bool cow_remove_if_empty(const char *path);

/* At the start of a node: mounts those in a directory, and deletes their leftover snapshots. Logs
 * failures. */
void cow_open_all(const char *dir);

/* For a mounted image, every few seconds: cow_space_adjust. If I/O errors have made it read-only, it is
 * mounted again once no container has it. */
int cow_maintain(const char *image, uint64_t *allocation, struct err *err);

#endif
