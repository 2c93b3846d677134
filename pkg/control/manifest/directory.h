/* Reads the manifests directory: which entries are manifests, and which objects they define. Any thread. */
#ifndef KATENA_MANIFEST_DIRECTORY_H
#define KATENA_MANIFEST_DIRECTORY_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <sys/stat.h>

#define MANIFEST_COMPONENT "manifest controller" /* for the quarantine */

struct manifest_entry {
    const char *path;
    const char *name;      /* the end of path, below the directory */
    const struct stat *st; /* NULL: there is a reason to skip it */
    const char *reason;    /* why it is skipped */
    bool is_error;         /* it may be a manifest, and cannot be read */
};

/* Calls fn for each subdirectory, manifest and skipped entry, in the order of their names, and for the
 * directory itself, whose name is "". It follows symbolic links, and ends when fn returns false. */
void manifest_walk(const char *dir, bool (*fn)(void *arg, const struct manifest_entry *entry), void *arg);

/* The objects of a manifest, as manifest_objects returns them. */
json_t *manifest_read(const struct manifest_entry *entry, const char *node, struct err *err);

/* The manifest_index of the file with this name, the caller's; an empty one if it is no manifest any more.
 * NULL: it cannot be read or parsed, so nobody knows. */
json_t *manifest_read_index(const char *dir, const char *name);

/* Whether any entry has this name, as manifest_has_name means it. */
bool manifest_exists(const char *dir, const char *name);

#endif
