/*
 * The steps that restore all nodes of a cluster to the same point in time (restore_moment.c), in their order.
 */
#ifndef KATENA_BACKUP_RESTORE_INTERNAL_H
#define KATENA_BACKUP_RESTORE_INTERNAL_H

#include "backup/restore.h"

/* For a node that joins: finds the restore that it has missed, and takes its moment unless one was named. */
int restore_choose_moment(struct restore *restore, struct err *err);
/* When objects and point are loaded. ERR_CONFLICT: they are of another moment than that restore. */
int restore_check_moment(struct restore *restore, int64_t point_us, struct err *err);
/* For the first node: makes the record of this restore. */
void restore_begin_cluster(struct restore *restore, const uint8_t chain_id[HASH_SIZE]);
/* Writes restored.json, and the first node's record into its backup. */
int restore_remember(const struct restore *restore, struct err *err);

#endif
