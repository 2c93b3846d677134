/* Removing what a container left, whatever it is. */
#ifndef KATENA_BASE_TREE_REMOVE_H
#define KATENA_BASE_TREE_REMOVE_H

/* Removes a file, or a directory with all that is below it; nothing there is fine. No other file system is
 * entered: a mount point is EBUSY. However deep the directories are, it takes neither stack nor descriptors.
 * Returns -1 with errno set when something stays. */
int tree_remove(const char *path);

#endif
