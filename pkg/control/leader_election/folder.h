/*
 * Safe file access in a directory that a container may change at any time. It uses only descriptors and
 * single path components, follows no links, and opens only regular files. Any thread. The caller owns the
 * descriptors; on failure the result is -1, with errno set.
 */
#ifndef KATENA_LEADER_ELECTION_FOLDER_H
#define KATENA_LEADER_ELECTION_FOLDER_H

#include "pack/flow.h"

#include <jansson.h>

#define FOLDER_ASIDE ".katena" /* the name of what is not whole yet */

/* Of the volume that a pod has for its network; the caller frees it. NULL: it has none. */
char *folder_path(const char *data_dir, const json_t *pod);

int folder_open(int dir, const char *name);
int folder_make(int dir, const char *name); /* for everybody to write in; it may be there */
int folder_open_file(int dir, const char *name);
/* A new file in the place of whatever has the name, with a text. */
int folder_create(int dir, const char *name, const void *data, size_t len);

/* The beginning of a file, in the place of what out has. False: there is none. */
bool folder_read(int dir, const char *name, struct buf *out, size_t max);
/* Whether a file has just this text. */
bool folder_says(int dir, const char *name, const char *text);
/* The first thousand names: an array, the caller's. They need not be UTF-8. */
json_t *folder_names(int dir);
/* Frees the name. Of a huge tree a part may stay under a hidden one, and goes with the pod. */
void folder_remove(int dir, const char *name);

#endif
