/*
 * A round makes the next point (point.h). What cannot be copied keeps nothing else from it: its copy before
 * stays, and the first failure is told in the end.
 */
#ifndef KATENA_BACKUP_ROUND_INTERNAL_H
#define KATENA_BACKUP_ROUND_INTERNAL_H

#include "backup/backup.h"
#include "backup/copy.h"
#include "cri/runtime.h"

struct round {
    const struct backup_setup *setup;
    struct cri_runtime *runtime; /* NULL: the node runs no pods */
    int stop_fd;
    struct chunks chunks;
    json_t *point; /* the one before at first */
    struct err failure;
};

static inline void round_failed(struct round *round, const struct err *err)
{
    if (!round->failure.code)
        round->failure = *err;
}

/* Each brings its member of the point up to date. */
void round_volumes(struct round *round);
void round_folders(struct round *round);
void round_images(struct round *round);

#endif
