/*
 * Restores a backup into a data directory. Nothing that was there before is overwritten or removed. An
 * interrupted restore resumes when it is repeated, and until then no node starts on its partial result.
 *
 * One thread. Errors are for the user.
 */
#ifndef KATENA_BACKUP_RESTORE_H
#define KATENA_BACKUP_RESTORE_H

#include "backup/run.h"
#include "ledger/restored.h"

#include <stdio.h>

struct restore {
    struct repository *vault;
    const char *data_dir;
    int64_t at_us;   /* RESTORED_NEWEST: none is named, so that of a restored cluster may take its place */
    bool joins;      /* the node is to join a cluster that lives */
    bool any_moment; /* whichever one the cluster was restored to */
    FILE *report;    /* is told what comes back */

    /* From restore_data, whatever it returns, until restore_free. */
    struct moment moment;
    struct restored_data data;
    json_t
        *cluster;  /* its restore (ledger/restored.h): this one, or that which a node that joins has missed */
    json_t *paths; /* the mark of an unfinished restore */
    int lock;      /* of the data directory */
    json_t *left_out; /* volumes: [{"volume", "claim", "reason", "command": which restores it later}] */
};

/* Volumes, images and the folders of the data directory. A volume that fails is left out. */
int restore_data(struct restore *restore, struct err *err);
/* Then, unless it joins: the keys, node.json as it was, and a new chain that
 * begins with the objects, and has no member yet. */
int restore_cluster(struct restore *restore, uint8_t chain_id[HASH_SIZE], struct err *err);
int restore_finish(struct restore *restore, struct err *err);
/* Afterwards: an error that names the volumes that were left out, if there are any. */
int restore_check_complete(const struct restore *restore, struct err *err);
void restore_free(struct restore *restore);

/* For a node that starts. ERR_CONFLICT: a restore has begun there, and is not finished. */
int restore_check_finished(const char *data_dir, struct err *err);

#endif
