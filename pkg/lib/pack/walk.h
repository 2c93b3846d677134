/*
 * Walks a directory that a pod may be writing to, in the order of a pack: a directory before its entries, and
 * those sorted by name. It follows no link and enters no other mount. The walk is done by a child
 * process, as in isolated.h. Any thread; the calls block.
 */
#ifndef KATENA_PACK_WALK_H
#define KATENA_PACK_WALK_H

#include "pack/isolated.h"

/* Borrowed for one call. */
struct pack_visit {
    const char *path;   /* below the folder, without a leading "/"; any bytes */
    const char *target; /* of a symbolic link; otherwise empty */
    struct pack_file file;
};
typedef int (*pack_visit_fn)(void *arg, const struct pack_visit *entry, struct err *err);

/* Ends with the first error of fn. ERR_TOO_LARGE: deeper than PACK_DEPTH_MAX. */
int pack_walk(const char *folder, struct pack_heartbeat heartbeat, pack_visit_fn fn, void *arg,
              struct err *err);
/* pack_read_pieces for a regular file that is being visited. */
int pack_visit_pieces(const struct pack_visit *entry, pack_piece_fn fn, void *arg, struct err *err);
/* Compares two paths in the order of the visits, as strcmp does. */
int pack_walk_compare(const char *a, const char *b);

#endif
