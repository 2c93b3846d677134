/* What the files of a restore share. */
#ifndef KATENA_BACKUP_RESTORE_INTERNAL_H
#define KATENA_BACKUP_RESTORE_INTERNAL_H

#include "backup/restore.h"

/* ---- restore.c ---- */

bool restore_is_content(const char *name); /* of an entry in a directory */
/* Whether a path has nothing, or an empty folder. */
bool restore_is_free(const char *path);
/* Whether an earlier attempt has restored that stream completely. */
bool restore_has_arrived(const struct restore *restore, const char *path, const json_t *stream);
int restore_note_arrival(struct restore *restore, const char *path, const char *stream, struct err *err);

/* ---- restore_volumes.c ---- */

/* copies: those of the point, by volume. It fails only if the target does, or no mark can be written. */
int restore_volumes(struct restore *restore, const json_t *volumes, const json_t *copies, struct err *err);

/* ---- restore_moment.c: the steps that restore all nodes to the same point in time, in their order ---- */

/* For a node that joins: finds the restore that it has missed, and takes its moment unless one was named. */
int restore_choose_moment(struct restore *restore, struct err *err);
/* When objects and point are loaded. ERR_CONFLICT: they are of another moment than that restore. */
int restore_check_moment(struct restore *restore, int64_t point_us, struct err *err);
/* For the first node: makes the record of this restore. */
void restore_begin_cluster(struct restore *restore, const uint8_t chain_id[HASH_SIZE]);
/* Writes restored.json, and the first node's record into its backup. */
int restore_remember(const struct restore *restore, struct err *err);

/* Where the backup of a replicated volume waits for the node's decision. The caller's. */
char *restore_path_beside(const struct restore *r, const json_t *volume);

#endif
