/*
 * Enforces the size limit of a local volume: by a quota of the file system that contains it, or by a file
 * system of its own in an image file. The method is chosen when the volume is created, and named in its
 * annotation STORAGE_LIMITED_BY. For a volume without a limit, the calls do what its image needs if it is
 * copy-on-write (cow/cow.h).
 *
 * volume is a PersistentVolume of local_volume_plan.h. Any thread; the calls block, and are idempotent.
 */
#ifndef KATENA_VOLUME_SIZE_LIMIT_H
#define KATENA_VOLUME_SIZE_LIMIT_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

/* Makes the directory of a new volume, and annotates that. wish: the parameter sizeLimit of its class. */
int size_limit_make(json_t *volume, const char *wish, struct err *err);

/* Whether this node has the program and the disk space for the volume's ext4 image. It changes nothing. */
int size_limit_check_image(const json_t *volume, struct err *err);

int size_limit_open(const json_t *volume, struct err *err); /* before a pod gets it */
int size_limit_grow(const json_t *volume, int64_t bytes, struct err *err);
int size_limit_end(const json_t *volume, struct err *err); /* before its directory is removed */

/* The file that has the data of a volume in an ext4 image, which the caller frees; NULL for other volumes. */
char *size_limit_image_file(const json_t *volume);
/* Unmounts an image and returns its unused blocks to the disk; and allocates them again. Other volumes need
 * neither. */
int size_limit_shrink(const json_t *volume, struct err *err);
int size_limit_reallocate(const json_t *volume, struct err *err);

/* ---- the ways ---- */

struct size_limit_place {
    const char *path, *parent; /* the volume's directory, and the one that it is in */
    const char *name;          /* of the volume */
};

struct size_limit_way {
    const char *name;
    /* ERR_METHOD: the file system cannot do it. */
    int (*make)(const struct size_limit_place *place, int64_t bytes, struct err *err);
    int (*open)(const struct size_limit_place *place, struct err *err); /* may be NULL */
    int (*grow)(const struct size_limit_place *place, int64_t bytes, struct err *err);
    int (*end)(const struct size_limit_place *place, struct err *err);
    int (*shrink)(const struct size_limit_place *place, struct err *err);     /* may be NULL */
    int (*reallocate)(const struct size_limit_place *place, struct err *err); /* may be NULL */
};

extern const struct size_limit_way size_limit__project, size_limit__btrfs, size_limit__image;

#endif
