/*
 * The volume trash on disk. Data is renamed, never copied, so it stays on its own file system. Each entry has
 * a record, the file ID.STATE in the directory `dir`. Its state changes by a rename too, which works on a
 * full disk, and is synced before the data is touched. So every step can be repeated, or reversed, after a
 * crash.
 *
 * The calls block, and the caller serializes them.
 */
#ifndef KATENA_VOLUME_TRASH_STORE_H
#define KATENA_VOLUME_TRASH_STORE_H

#include "base/err.h"
#include "volume/trash/trash_plan.h"

#include <stdatomic.h>

/* The entries, oldest first; the caller frees each. A damaged record is logged and left alone. */
struct trash_entry *trash_store_load(const char *dir);
void trash_entry_free(struct trash_entry *entry);

/* Whether all parts of a volume's data are at its path, and the disk space that they take. */
bool trash_store_has_data(const json_t *volume);
int64_t trash_store_measure(const json_t *volume, const atomic_bool *stop);
/* Whether .trash/ID itself is absent, as it is while the disk is not mounted. */
bool trash_store_is_missing(const struct trash_entry *entry);
/* Whether the data is at the restored volume's path, and no longer in the trash. */
bool trash_store_is_taken_out(const struct trash_entry *entry);
/* Identifies the file system of a file or directory; 0: it cannot be opened. */
uint64_t trash_store_disk(const char *path);

/* New to TRASH_STORED. ERR_TOO_LARGE: the file system cannot do it, and would not on another try. */
int trash_store_add(const char *dir, struct trash_entry *entry, struct err *err);
/* TRASH_ARRIVING: moves the data back to where it came from, and removes the record. */
int trash_store_revert(const char *dir, const struct trash_entry *entry, struct err *err);
/* The same from TRASH_STORED. */
int trash_store_return(const char *dir, struct trash_entry *entry, struct err *err);
/* To TRASH_RESTORING, and back to TRASH_STORED. */
int trash_store_take_out(const char *dir, struct trash_entry *entry, struct err *err);
int trash_store_put_back(const char *dir, struct trash_entry *entry, struct err *err);
/* Deletes the data and the record. */
int trash_store_purge(const char *dir, struct trash_entry *entry, struct err *err);
/* Removes the record of data that has left the trash. */
int trash_store_forget(const char *dir, const struct trash_entry *entry, struct err *err);

#endif
