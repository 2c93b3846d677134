/*
 * A backup target (destination): stores whole files under names with slashes, in a directory or a bucket.
 *
 * Threads: one at a time; calls block. Errors: ERR_NOT_FOUND only for a file that is missing from an existing
 * target; ERR_UNAVAILABLE when the target does not respond, or refuses.
 */
#ifndef KATENA_BACKUP_TARGET_H
#define KATENA_BACKUP_TARGET_H

#include "backup/options.h"
#include "base/buf.h"

#include <jansson.h>
#include <stdatomic.h>

#define TARGET_FILE_MAX (64u << 20)
#define TARGET_NAMES_MAX 1000000 /* in one folder */

/* The first member of every implementation. */
struct target {
    /* Durable; who reads finds the old file or the new one. */
    int (*put)(struct target *target, const char *name, const struct buf *bytes, struct err *err);
    int (*get)(struct target *target, const char *name, struct buf *out, struct err *err); /* out is empty */
    int (*remove)(struct target *target, const char *name, struct err *err); /* it need not be there */
    /* Makes what is directly in a folder ("" or "a/b/") members of names. The folder need not be there. */
    int (*list)(struct target *target, const char *folder, json_t *names, struct err *err);
    void (*close)(struct target *target);
    /* Frees what the place still keeps of files below a folder that were replaced or removed before a time.
     * NULL: it keeps nothing. */
    int (*purge)(struct target *target, const char *folder, int64_t before_us, struct err *err);
    /* ERR_TOO_LARGE: only the space is left that agents may not use: a tenth of the disk, and 10 GiB at most.
     * NULL: it has no size. */
    int (*check_reserve)(struct target *target, struct err *err);
};

/* Nothing is asked yet. What is passed in outlives the target; give_up as in https.h. */
struct target *target_folder(const char *path, void (*progress)(void));     /* in long calls; may be NULL */
struct target *target_helper(const char *path, const atomic_bool *give_up); /* the same, but no call hangs */
struct target *target_s3(const struct backup_options *options, const atomic_bool *give_up);

/* target_helper runs this binary with that command and the path, which has to call the function. */
#define TARGET_HELPER_COMMAND "backup-folder"
void target_helper_serve(const char *path);

/* Adds the names below prefix from an answer to ListObjectsV2. *next is the token of the next page, the
 * caller's; NULL: there is none. False: it is no such answer. Pure. */
bool target_s3_read_list(const char *xml, const char *prefix, json_t *names, char **next);

#endif
