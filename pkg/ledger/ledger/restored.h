/*
 * A node's record of restores from a backup, in <data-dir>/restored.json (docs/operations/backup-restore.md):
 *
 *   "cluster"  the last restore of its cluster, which each node gets when it joins:
 *              {"id": of the chain that it began, "time": when it ran,
 *               "at": the point in time that was restored (absent: the newest),
 *               "nodes": {NAME: true} at that point, "before": the previous restore}
 *   "data"     the last restore of this node's own data: a struct restored_data, and "time"
 *   "paths"    what `katena restore --data-only` has written, until the node has joined
 *
 * Times are microseconds since 1970. Any thread; pure except for the functions that take a data directory.
 */
#ifndef KATENA_LEDGER_RESTORED_H
#define KATENA_LEDGER_RESTORED_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define RESTORED_NEWEST INT64_MAX
#define RESTORED_ID_MAX 65
#define RESTORED_OVERRIDE "any-moment" /* the option that accepts a mismatch */

/* *out is the caller's, and empty where there is no file. */
int restored_load(json_t **out, const char *data_dir, struct err *err);
int restored_save(const json_t *restored, const char *data_dir, struct err *err); /* durable */

/* The "cluster" of a new restore, the caller's. before may be NULL; only the last few are kept. */
json_t *restored_cluster(const char *id, int64_t time_us, int64_t at_us, json_t *nodes, const json_t *before);

/* The moment that a node's data has to be of. member_of is the last restore after which it has joined. A node
 * that has missed several restores gets the moment of the first of them. */
int64_t restored_moment(const json_t *cluster, const char *member_of);

enum restored_source {
    RESTORED_NOTHING,   /* there is no data, or the user accepts any moment */
    RESTORED_BACKUP,    /* `katena restore` has brought it */
    RESTORED_LEFT_OVER, /* volumes that the node had before */
};

/* The data with which a node joins. */
struct restored_data {
    enum restored_source source;
    int64_t from_us, at_us;          /* it is that of each moment in between */
    char member_of[RESTORED_ID_MAX]; /* as for restored_moment, when it was written; "": none */
    char follows[RESTORED_ID_MAX];   /* the restore that at_us is taken from; "": the user's choice */
};
json_t *restored_data_encode(const struct restored_data *data); /* the caller's */
void restored_data_decode(struct restored_data *out, const json_t *value);
/* storage_path: another directory with volumes; may be NULL. */
int restored_data_find(struct restored_data *out, const char *data_dir, const char *storage_path,
                       struct err *err);

/* ERR_CONFLICT, with the way out, when the data of a node is of another moment than its cluster. cluster
 * NULL: it was never restored. */
int restored_check(const json_t *cluster, const char *node, const struct restored_data *data,
                   struct err *err);

/* Appends the command that restores a node's data of a moment. */
void restored_put_command(struct buf *out, const char *node, int64_t at_us);

/* The node has joined a cluster, whose record that is (NULL: none). */
int restored_joined(const char *data_dir, json_t *cluster, struct err *err);

#endif
