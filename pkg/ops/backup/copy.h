/*
 * Stores files and directories as streams (chunks.h).
 *
 * A file is described by a text: "STREAM", then " OFFSET LENGTH" for each extent that is not a hole. A
 * directory is {"pack": STREAM, "index": STREAM}. The pack (pack/pack.h) has such texts in place of large
 * files; the index has them by inode, size and change time, so that an unchanged file is read only once.
 *
 * Directories are read and written by a child process (pack/isolated.h). One thread. The caller owns the
 * results.
 */
#ifndef KATENA_BACKUP_COPY_H
#define KATENA_BACKUP_COPY_H

#include "backup/chunks.h"
#include "pack/pack.h"
#include "volume/cow/volume_snapshot.h"

int copy_file(struct chunks *to, int fd, uint64_t size, struct buf *text, struct err *err);
/* Into a new file that has its size. */
int copy_file_back(struct repository *vault, const char *text, int fd, struct err *err);
int copy_file_mark(struct repository *vault, const char *text, json_t *used, struct err *err);

/* *index is that of an earlier copy, or NULL, and becomes this one's. */
int copy_folder(struct chunks *to, const char *path, json_t **index, json_t **copy, struct err *err);
/* The same for an open snapshot, which it checks afterwards. *files is what an earlier call has left for it,
 * or NULL. On btrfs that spares reading the parts of a file that have not changed since. */
int copy_snapshot(struct chunks *to, const struct volume_snapshot *snapshot, json_t **files, json_t **index,
                  json_t **copy, struct err *err);
int copy_folder_index(struct repository *vault, const json_t *copy, json_t **index, struct err *err);
/* A rough estimate of the disk space that it takes when it is restored. */
int copy_folder_size(struct repository *vault, const json_t *copy, uint64_t *bytes, struct err *err);
/* Into a folder that is there; durable. */
int copy_folder_back(struct repository *vault, const json_t *copy, const char *path, struct err *err);
/* The same for the entries that are selected, as in struct pack_writing. */
int copy_part_back(struct repository *vault, const json_t *copy, const char *path,
                   bool (*selects)(void *arg, const char *path), void *arg, struct err *err);
int copy_folder_list(struct repository *vault, const json_t *copy, pack_list_fn fn, void *arg,
                     struct err *err);
int copy_folder_mark(struct repository *vault, const json_t *copy, json_t *used, struct err *err);

#endif
