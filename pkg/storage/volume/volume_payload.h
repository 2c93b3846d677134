/*
 * A set of files that is replaced atomically, in the layout of Kubernetes: the files are in a hidden
 * directory named by a timestamp, "..data" links to that directory, and each name links to "..data/name".
 */
#ifndef KATENA_VOLUME_VOLUME_PAYLOAD_H
#define KATENA_VOLUME_VOLUME_PAYLOAD_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PAYLOAD_BYTES_MAX ((size_t)64 << 20) /* of all volumes of a pod together */

struct payload_file {
    char *path; /* relative; may have directories; owned */
    char *data; /* owned */
    size_t len;
    unsigned mode;
    int64_t user; /* -1: as is */
};

struct payload {
    struct payload_file *files;
    size_t count;
    int64_t group;  /* fsGroup; -1: none */
    bool in_memory; /* on a tmpfs, where a file takes whole pages */
    size_t bytes;   /* what it counts for; begins as that of the pod's other volumes */
    size_t held;    /* its own part of that */
};

/* Takes a copy of data. The given path is cleaned; ERR_INVALID: it then leaves the volume. ERR_TOO_LARGE:
 * bytes would pass PAYLOAD_BYTES_MAX. Only one large payload is in memory at a time, so this may wait until
 * another thread has freed its own; a thread has one payload at most. */
int payload_add(struct payload *payload, const char *given, const void *data, size_t len, unsigned mode,
                int64_t user, struct err *err);
void payload_free(struct payload *payload);

/* False for a path that is absolute or leaves the volume. */
bool payload_path_valid(const char *path);

/* Makes dir show exactly the payload; does nothing when it does so already. */
int payload_write(const char *dir, const struct payload *payload, struct err *err);

/* Whether dir has a payload, with all its names and links. The contents are not checked. */
bool payload_is_intact(const char *dir);

#endif
