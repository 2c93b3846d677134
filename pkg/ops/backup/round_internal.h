/*
 * A backup round creates the next restore point (point.h). An item that cannot be copied does not block the
 * others: its previous copy stays, and the first failure is reported at the end.
 */
#ifndef KATENA_BACKUP_ROUND_INTERNAL_H
#define KATENA_BACKUP_ROUND_INTERNAL_H

#include "backup/backup.h"
#include "backup/copy.h"
#include "cri/runtime.h"

#include <pthread.h>

struct round {
    const struct backup_setup *setup;
    struct cri_runtime *runtime; /* NULL: the node runs no pods */
    int stop_fd;
    pthread_mutex_t *node_lock; /* see round_hold_node */
    struct chunks chunks;
    json_t *point; /* the one before at first */
    struct err failure;
};

static inline void round_failed(struct round *round, const struct err *err)
{
    if (!round->failure.code)
        round->failure = *err;
}

/* A round that hangs on a volume outlives its node. So it uses the client and the ledger only between these
 * two, and does not wait for files there. After an error nothing is held. */
static inline int round_hold_node(struct round *round, struct err *err)
{
    pthread_mutex_lock(round->node_lock);
    int rc = repository_may_go_on(round->chunks.vault, err);
    if (rc)
        pthread_mutex_unlock(round->node_lock);
    return rc;
}

static inline void round_release_node(struct round *round)
{
    pthread_mutex_unlock(round->node_lock);
}

/* Each brings its member of the point up to date. */
void round_volumes(struct round *round);
void round_folders(struct round *round);
void round_images(struct round *round);

#endif
