/*
 * Builds container images from scratch: a docker-archive tar with one layer, as `docker save` writes it and
 * every runtime imports it. The node builds its sandbox image this way, since there may be no registry.
 */
#ifndef KATENA_CRI_IMAGE_H
#define KATENA_CRI_IMAGE_H

#include "base/buf.h"
#include "base/err.h"
#include "pack/flow.h"

#include <jansson.h>
#include <stddef.h>

struct image_file {
    const char *path; /* relative: "bin/busybox"; directories are made */
    unsigned mode;
    const void *data; /* a symbolic link's target (with its length) when link is set */
    size_t len;
    int link;
};

struct image {
    const char *name; /* "katena.local/pause:1" */
    const struct image_file *files;
    size_t file_count;
    const char *const *entrypoint; /* NULL-terminated; NULL: none */
    const char *const *command;
    const char *const *env; /* "NAME=value" */
};

/* Appends the archive. The same image gives the same bytes. */
void image_archive(struct buf *out, const struct image *image);

/* The names of the images in an archive, of this kind or with an OCI layout: an array, the caller's. What
 * cannot be read has none. */
json_t *image_archive_names(const char *path);

/* Reads an archive to its end, appends those names to an array, and writes the plain tar to copy, which may
 * be NULL. ERR_CORRUPT: it is damaged or truncated, and a reader of the copy fails, too. */
struct archive_reader;
int image_archive_scan(struct archive_reader *reader, const struct sink *copy, json_t *names,
                       struct err *err);

/* For who writes a tar piece by piece: the block before a file, whose name has less than 100 bytes. */
#define IMAGE_TAR_BLOCK 512
#define IMAGE_TAR_FILE_MAX ((UINT64_C(1) << 33) - 1)
void image_tar_header(struct buf *out, const char *name, uint64_t size);

/* The archive of the sandbox image, and the id that the runtime gives that. */
#define IMAGE_ID_MAX (sizeof("sha256:") + 64)
void image_pause_archive(struct buf *out, char id[IMAGE_ID_MAX], const char *name);

#endif
