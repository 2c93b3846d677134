/*
 * Walks a directory tree that a container has written. Containers can nest directories to any depth, and
 * change them during the walk. So it has no depth limit, follows no link, uses a bounded number of
 * descriptors and does not recurse. Any thread; the call blocks.
 */
#ifndef KATENA_BASE_TREE_WALK_H
#define KATENA_BASE_TREE_WALK_H

#include <stdbool.h>
#include <sys/stat.h>

enum tree_step {
    TREE_GO_ON, /* into it, if it is a directory */
    TREE_SKIP,  /* not into it */
    TREE_STOP,
};

/* dir is a descriptor of the directory that has the name, borrowed for the call. */
typedef enum tree_step (*tree_visit_fn)(void *arg, int dir, const char *name, const struct stat *st);

/* Visits all that is below the directory top, which stays the caller's; a directory comes before its entries.
 * What vanishes meanwhile is no failure. False with errno: visit has stopped the walk, or a part could not be
 * read, in which case the rest was visited. */
bool tree_walk(int top, tree_visit_fn visit, void *arg);

#endif
