/*
 * The backup repository of one node: the files below its name in a target, each compressed and encrypted.
 *
 *   cluster          the cluster that it belongs to
 *   restored         the last restore of the cluster that began with this node (restore_moment.c)
 *   runs/, objects/  the objects and the keys (run.h)
 *   changes/         the transactions that people made (changes.h)
 *   points/          the volumes and images that existed at a time (point.h)
 *   chunks/          their data (chunks.h)
 *   damaged/         an empty file for each chunk that was found damaged or missing, named like it
 *   damaged-runs/    the same for runs
 *
 *   file = format u8 | nonce 24 | XChaCha20-Poly1305 of (length u32 | zlib), bound to NODE/NAME
 *
 * So a file is decoded only if it was written with the key, and under the same name. Threads: one at a time;
 * calls block. ERR_CORRUPT: damaged, or encrypted with another key.
 */
#ifndef KATENA_BACKUP_REPOSITORY_H
#define KATENA_BACKUP_REPOSITORY_H

#include "backup/target.h"

#include <stdio.h>

#define REPOSITORY_CLUSTER "cluster"

/* On an agent, which has neither the target nor its keys: a server does it. Only these two calls work. */
struct repository_remote {
    int (*get)(void *arg, const char *name, struct buf *out, struct err *err);
    int (*put)(void *arg, const char *name, const void *bytes, size_t len, struct err *err);
    void *arg;
};

struct repository {
    struct target *target; /* NULL: it is remote */
    struct repository_remote remote;
    bool tags_chunks; /* chunks_tag_as */
    const char *node;
    const atomic_bool *give_up; /* may be NULL */
    FILE *patient; /* not NULL: reading waits a minute for a target that is away, and says so there */
    /* Called before each access to the target, which fails with its error; may be NULL. */
    int (*on_access)(void *arg, struct err *err);
    void *on_access_arg;
    uint8_t seal_key[BACKUP_KEY_SIZE], chunk_key[BACKUP_KEY_SIZE];
};

/* For a name that a user has given, since it becomes part of paths. */
int repository_check_node(const char *node, struct err *err);

/* Nothing is asked yet. What is passed in outlives the vault. */
void repository_open(struct repository *vault, const struct backup_options *options, const char *node,
                     const atomic_bool *give_up);
void repository_close(struct repository *vault);

/* ERR_UNAVAILABLE once give_up is set, as from all calls below. */
int repository_may_go_on(const struct repository *vault, struct err *err);

int repository_put(struct repository *vault, const char *name, const void *bytes, size_t len,
                   struct err *err);
int repository_get(struct repository *vault, const char *name, struct buf *out,
                   struct err *err); /* empties out first */
int repository_put_json(struct repository *vault, const char *name, const json_t *value, struct err *err);
int repository_get_json(struct repository *vault, const char *name, json_t **out, struct err *err);
int repository_remove(struct repository *vault, const char *name, struct err *err);
int repository_list(struct repository *vault, const char *folder, json_t *names, struct err *err);
int repository_purge(struct repository *vault, int64_t before_us, struct err *err); /* see target.h */
/* As repository_list, for the names of all nodes that have a backup in the place. */
int repository_nodes(struct repository *vault, json_t *names, struct err *err);

/* Before anything is written: ERR_CONFLICT when it is another cluster's. A box that was installed anew must
 * not bury what it is to be restored from. */
int repository_claim(struct repository *vault, const char *cluster, struct err *err);

/* ---- files that are named by a time or a count ---- */

struct repository_name {
    char text[80];
};
struct repository_name repository_numbered(const char *folder, int64_t number);

struct numbers {
    int64_t *at; /* ascending; owned */
    size_t count;
};
void numbers_free(struct numbers *numbers);
#define numbers_auto __attribute__((cleanup(numbers_free)))
int repository_numbers(struct repository *vault, const char *folder, struct numbers *out, struct err *err);

/* The greatest that is not above limit; 0: none. */
int64_t numbers_until(const struct numbers *numbers, int64_t limit);

/* How many of the oldest times are not needed for any moment within keep_us. That is counted from the last
 * but one, so that neither a year switched off nor one start with a wrong clock empties a backup. */
size_t numbers_expired(const struct numbers *times, int64_t keep_us);

#endif
