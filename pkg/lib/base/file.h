/* Reads and writes small files as a whole. Does I/O; any thread. */
#ifndef KATENA_BASE_FILE_H
#define KATENA_BASE_FILE_H

#include "base/buf.h"
#include "base/err.h"

#include <sys/resource.h>

/* Appends what is in a file. After a failure errno tells why, too. */
int file_read(struct buf *out, const char *path, struct err *err);

/* Puts a file that only its owner may read in the place of path: who reads finds the old one or the new one.
 * It is not synced, so this is for what can be made again. */
int file_replace(const char *path, const void *data, size_t len, struct err *err);
/* The same, and it is on the disk when this returns. */
int file_replace_durably(const char *path, const void *data, size_t len, struct err *err);

/* The path of a directory in memory for a part of the node with this data directory: for keys, which are not
 * to lie on a disk, and for sockets, whose paths have to be short. The caller frees it. */
char *file_run_dir(const char *data_dir, const char *part);

/* Raises the soft limit of open files as far as the hard one allows, and returns it; 0: it is not known. */
rlim_t file_raise_limit(rlim_t wanted);

#endif
