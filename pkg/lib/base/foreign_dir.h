/*
 * Recognizes the data directories of k3s and similar software by the files that are in them now, whatever the
 * directories are called. Symbolic links are followed, and a path need not exist. Only reads. Any thread that
 * may block.
 */
#ifndef KATENA_BASE_FOREIGN_DIR_H
#define KATENA_BASE_FOREIGN_DIR_H

#include <limits.h>
#include <stdbool.h>

struct foreign_dir {
    const char *owner; /* such as "k3s" */
    char path[PATH_MAX];
};

/* Finds one that is the path itself, or contains it. A backup of the datastore and the keys does not count.
 */
bool foreign_dir_around(struct foreign_dir *out, const char *path);
/* Finds one, or a backup of one, in a data directory of katena or up to two levels below it. Volumes, and
 * mounts that hang, are not searched. */
bool foreign_dir_below(struct foreign_dir *out, const char *data_dir);

/* Whether the path is that directory or inside it, or would be once it is created. */
bool path_is_within(const char *path, const char *dir);

#endif
