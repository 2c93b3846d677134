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

/* Imports it into the containerd at endpoint, unless the record beside it says that these contents were
 * imported into this store: a directory that lasts as long as the runtime's images. *imported: it has done
 * so. */
int archive_import_if_new(const char *endpoint, const char *store, const char *path, bool *imported,
                          struct err *err);

/* The names of its images: an array, the caller's. They come from its record, if that is up to date. What
 * cannot be read has none. */
json_t *archive_image_names(const char *path);

#endif
