/* The mount points below a directory. */
#ifndef KATENA_BASE_MOUNTS_H
#define KATENA_BASE_MOUNTS_H

#include <stdbool.h>

/* Whether something is mounted at path. No server of a network file system is asked. */
bool mounts_has(const char *path);

/* Sees to it that what is mounted below dir shows in other mount namespaces, and the other way round, as it
 * does everywhere under systemd. False with errno: it cannot. */
bool mounts_share(const char *dir);

/* Mounts a tmpfs for what may hold secrets: its pages are never swapped out, where the kernel has that option
 * (6.4 and later). False with errno. */
bool mounts_tmpfs(const char *path, unsigned long flags, const char *options);

/* Unmounts everything below dir, not dir itself, the newest mounts first. What is in use goes when it no
 * longer is. */
void mounts_detach_below(const char *dir);
/* The same for some of them; relative is the part of point that is below dir. */
void mounts_detach_chosen(const char *dir, bool (*chosen)(const char *point, const char *relative));
/* The same for the chosen bind mounts of a directory, or of what is in it. root: the beginning of its path
 * in its file system. */
void mounts_detach_binds(const char *root, bool (*chosen)(const char *point));

#endif
