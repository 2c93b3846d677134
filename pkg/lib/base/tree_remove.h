/* Removes a directory tree that a container left behind, whatever it contains. */
#ifndef KATENA_BASE_TREE_REMOVE_H
#define KATENA_BASE_TREE_REMOVE_H

#include <stddef.h>

/* Removes a file, or a directory with all that is below it; nothing there is fine. No other file system is
 * entered: a mount point is EBUSY. However deep the directories are, it takes neither stack nor descriptors.
 * Subvolumes of btrfs go too, also read-only ones, and so do immutable and append-only files.
 * Returns -1 with errno set when something stays. */
int tree_remove(const char *path);

/* The same for a name in a directory, to which a running container may add for ever: it gives up with EAGAIN
 * after so many entries. */
int tree_remove_at(int dir, const char *name, size_t max_entries);

/* As renameat2, for a directory that a container may have made immutable or append-only. It loses that
 * attribute. */
int tree_rename(const char *from, const char *to, unsigned flags);

#endif
