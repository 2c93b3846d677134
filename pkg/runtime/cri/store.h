/*
 * What CRI cannot read or change in containerd's database, such as the names of images. CRI learns of a
 * change by an event, shortly afterwards. Any thread; the calls block. ERR_NOT_FOUND: no image has the name.
 */
#ifndef KATENA_CRI_STORE_H
#define KATENA_CRI_STORE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* The digest of the manifest or index that a name refers to, the caller's. NULL: err says why. */
char *store_digest(const char *endpoint, const char *name, struct err *err);
/* Makes `name` refer to the same image as `source`. */
int store_tag(const char *endpoint, const char *source, const char *name, struct err *err);
int store_untag(const char *endpoint, const char *name, struct err *err);

/* A text without spaces that lasts as long as containerd's database; the caller's. */
int store_identity(const char *endpoint, char **identity, struct err *err);

/* The layers and the file systems of containers: by name, {parent, committed, created}. The caller's. NULL:
 * err says why. */
json_t *store_snapshots(const char *endpoint, const char *snapshotter, struct err *err);
/* It must have no children. */
int store_remove_snapshot(const char *endpoint, const char *snapshotter, const char *name, struct err *err);

/* Whether containerd answers that it has no such container or sandbox. Unlike CRI, it knows one from before
 * its first process until after its last. */
bool store_lacks_container(const char *endpoint, const char *id);

#endif
