/*
 * The backup format of objects. A run has all objects of a cluster at one time, and each change from then
 * until the next run.
 *
 *   runs/TIME        its head, written when the base is complete:
 *                    {"base": parts, "rv", "flags", "files": {PATH: base64},
 *                     "restored": as in ledger/restored.h}
 *   objects/TIME/N   its parts, from 1: those of the base, then those with changes
 *
 *   part = entries: time u64 | deleted u8 | varint length | record (state/record.h)
 *
 * The changes of a block have one time and are in one part, so no point in time has half a block. Changes are
 * what the node's watchers saw: a reorg is a change like any other.
 *
 * Threads and errors: as in repository.h.
 */
#ifndef KATENA_BACKUP_RUN_H
#define KATENA_BACKUP_RUN_H

#include "backup/repository.h"
#include "state/state_store.h"

#define RUN_HEADS "runs"

/* Appends an entry. Pure. */
void run_put_entry(struct buf *part, int64_t time_us, bool deleted, const struct state_object *object);
struct repository_name run_part_name(int64_t run, int64_t number);

/* The cluster at a moment. All is owned. */
struct moment {
    json_t *head;
    json_t *records; /* by key bytes */
    int64_t time_us; /* of the last change that is in it */
    uint64_t rv;     /* the greatest so far */
};
void moment_free(struct moment *moment);
#define moment_auto __attribute__((cleanup(moment_free)))

/* Applies the entries of a part up to a time. 1: there are later ones; or ERR_CORRUPT. Pure. */
int moment_apply(struct moment *moment, const void *part, size_t len, int64_t until_us, struct err *err);

/* ERR_NOT_FOUND: the backup does not reach back so far, or is empty. *out is to be freed in any case. */
int moment_load(struct moment *out, struct repository *vault, int64_t at_us, struct err *err);

/* The head of the run that covers a time, the caller's. ERR_NOT_FOUND: there is none. */
int run_head_at(struct repository *vault, int64_t at_us, json_t **head, struct err *err);

/* The last time, from since_us to until_us, at which an object existed and was not being deleted; 0: never.
 * It reads the runs from then back to the one that has the object. One with the UID `except`, which may be
 * NULL, does not count. */
int run_last_alive(struct repository *vault, const struct resource_key *key, const char *except,
                   int64_t since_us, int64_t until_us, int64_t *time_us, struct err *err);

/* One object, which points into the moment. False: it has none with this key. */
bool moment_find(const struct moment *moment, const struct resource_key *key, struct state_object *out);

/* The objects in the order of their keys. They point into the moment; the caller frees the array. */
struct state_object *moment_objects(const struct moment *moment, size_t *count);

/* Whoever cannot read a part records that, and the node then begins a new run (journal.h). */
struct repository_name run_damage_name(int64_t run);
/* Reads so many parts of the newest run, from the one behind *cursor on, and looks for missing ones. An error
 * means that the target has failed, not that damage was found. */
int run_scrub(struct repository *vault, int64_t *cursor, size_t count, struct err *err);

/* Removes runs that have expired (numbers_expired), and those that never became whole. */
int runs_prune(struct repository *vault, int64_t keep_us, struct err *err);

#endif
