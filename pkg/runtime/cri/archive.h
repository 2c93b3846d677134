/*
 * Image archive files, in the format of `docker save` or with an OCI layout, plain or compressed by gzip or
 * zstd. The format is detected from the contents, not the name. Any thread; the calls block.
 */
#ifndef KATENA_CRI_ARCHIVE_H
#define KATENA_CRI_ARCHIVE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define ARCHIVE_SUFFIXES ".tar, .tar.gz, .tgz, .tar.zst or .tzst"
#define ARCHIVE_RECORD_SUFFIX ".imported"

/* Whether a file is named like an archive. Pure. */
bool archive_is_named(const char *name);

/* Whether a process has the file open for writing, as far as the file system knows. */
bool archive_is_being_written(const char *path);

/* A text that changes whenever the file does. The caller's. */
char *archive_stamp(const char *path);

struct archive_target {
    const char *endpoint; /* of containerd */
    int cancel_fd;        /* the import ends when this can be read; 0: none */
};

/* Imports it, unless the record beside it says that these contents were imported into this store. *imported:
 * it has done so. ERR_CORRUPT: another attempt with the same file would fail again. */
int archive_import_if_new(const struct archive_target *to, const char *path, bool *imported, struct err *err);

/* The names of its images: an array, the caller's. They come from its record, if that is up to date. What
 * cannot be read has none. */
json_t *archive_image_names(const char *path);

#endif
