/*
 * Detects a stale directory of a replicated volume: one that does not descend from the copies on other nodes,
 * because an older disk image was booted, or the directory was restored or emptied. The kubelet starts no pod
 * on a stale directory, and pkg/storage/replication replaces it.
 *
 * Each copy has an origin: "run", which is random for each process, and "serial", which counts the copies of
 * that run. Before a copy leaves the node, the metadata file (note) beside the directory records it under
 * "lineage":
 *
 *     "runs"      [{"run", "serial"}]: the last serial of each recent run
 *     "newest"    {"path", "modified", "changed"}: the most recently modified file, its time, and the latest
 *                 change of any inode, in seconds. Absent when the directory was empty
 *     "reverted"  true: the contents were found older than that
 *
 * Any thread. What is returned is the caller's.
 */
#ifndef KATENA_VOLUME_KEPT_LINEAGE_H
#define KATENA_VOLUME_KEPT_LINEAGE_H

#include <jansson.h>
#include <stdbool.h>

/* ---- pure ---- */

/* The state in the volume's annotation (replication/kept_plan.h); an empty one when that is absent or
 * damaged. */
json_t *kept_state(const json_t *volume);

/* Whether the directory at path had this copy, or the copy says nothing about it. note may be NULL. */
bool kept_lineage_has(const json_t *note, const char *path, const json_t *copy);
bool kept_lineage_is_stale(const json_t *note, const char *path, const json_t *state);

/* Gives the copy the next serial of the run, and records that in the note. */
void kept_lineage_extend(json_t *note, const char *run, json_t *copy);
/* Makes the note one of a directory that has had all copies of the state. */
void kept_lineage_adopt(json_t *note, const json_t *state);

/* ---- on the disk ---- */

/* The note beside a directory; NULL: there is none that can be read. */
json_t *kept_note_read(const char *path);
/* Removes the note, and the other files beside a directory. */
void kept_note_remove(const char *path);
/* Whether a kept volume's directory on this host is stale. */
bool kept_volume_is_stale(const json_t *volume);

/* The value for "newest"; NULL: the directory is empty. It visits every file. */
json_t *kept_lineage_newest(const char *path);
/* Whether the contents were emptied, or replaced by older files, since the note was written, and no container
 * has them. One lstat while the newest file is still there. */
bool kept_lineage_is_reverted(const json_t *note, const char *path);

/* Whether any process has the directory, or a part of it, mounted. It reads the mounts of all processes. */
bool kept_directory_is_mounted(const char *path);

#endif
