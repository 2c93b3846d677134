/*
 * A restore point: a node's data other than its objects at one time, as copies (copy.h). A new one is written
 * only when it differs from the previous one, and after everything that it refers to.
 *
 *   points/TIME = {"volumes": {NAME: folder, with "time", "claim" and perhaps "agent"}, "folders": {NAME:
 * folder}, "images": {ID: {"names", "size", "file"}}}
 *
 * Threads and errors: as in repository.h.
 */
#ifndef KATENA_BACKUP_POINT_H
#define KATENA_BACKUP_POINT_H

#include "backup/repository.h"

#define POINTS "points"

/* Of the data directory, up to a NULL. */
extern const char *const point_folders[];

/* The one that held at a time, the caller's; NULL, and time 0, when there is none. */
int point_load(struct repository *vault, int64_t at_us, json_t **point, int64_t *time_us, struct err *err);

/* The same for a node whose data may have been restored (ledger/restored.h; NULL: it was not). Until its next
 * point it has that of the restored moment, and none of those that the backup got afterwards. */
int point_load_restored(struct repository *vault, int64_t at_us, const json_t *restored, json_t **point,
                        int64_t *time_us, struct err *err);

/* The newest copy of a volume that has had the names in an array, the latest first. It searches so many
 * points at most, backwards from the one of point_load_restored, and skips those that are damaged. *copy is
 * the caller's, or NULL; *time_us is that of its point. */
int point_find_copy(struct repository *vault, int64_t at_us, const json_t *restored, const json_t *names,
                    size_t points_max, json_t **copy, int64_t *time_us, struct err *err);
#define POINTS_SEARCHED 4000 /* more than the default options keep */

/* A volume, folder or image of a point, borrowed for one call. */
struct point_item {
    const char *label; /* "volume of shop/data" */
    const json_t *copy;
};
/* Calls fn for each, until that returns an error. */
typedef int (*point_item_fn)(void *arg, const struct point_item *item, struct err *err);
int point_each(const json_t *point, point_item_fn fn, void *arg, struct err *err);
/* As chunks_mark, for all streams of an item's copy. */
int point_mark_copy(struct repository *vault, const json_t *copy, json_t *used, struct err *err);

/* Adds the labels of the items that need a chunk which is recorded as damaged to an array. It reads no data.
 */
int point_list_damaged(struct repository *vault, const json_t *point, json_t *damaged, struct err *err);
/* Reads every chunk that it needs. ERR_CORRUPT: the items whose labels were added to the array `damaged`
 * cannot be restored. */
int point_verify(struct repository *vault, const json_t *point, json_t *damaged, struct err *err);

/* Removes points that have expired (numbers_expired), and chunks that no other needs. Nobody may write chunks
 * meanwhile, except with the tags in spared (chunks_sweep). No chunk goes while a point cannot be read. */
int points_prune(struct repository *vault, int64_t keep_us, const json_t *spared, struct err *err);

#endif
