/* Reads a tar file that may be compressed. A reader is for one thread at a time; the calls block. */
#ifndef KATENA_CRI_ARCHIVE_READER_H
#define KATENA_CRI_ARCHIVE_READER_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct archive_reader;

/* NULL: err says why. */
struct archive_reader *archive_reader_open(const char *path, struct err *err);
/* The same for a file or a pipe that is open already. The reader takes fd, also on failure. */
struct archive_reader *archive_reader_of_fd(int fd, struct err *err);
void archive_reader_close(struct archive_reader *r); /* NULL is fine */

/* How many bytes it has read: fewer than len only at the end. Negative: an error's code; ERR_CORRUPT if the
 * compressed data is damaged or truncated. */
ssize_t archive_reader_read(struct archive_reader *r, void *out, size_t len, struct err *err);
/* False: it could not. */
bool archive_reader_skip(struct archive_reader *r, uint64_t len);

/* Goes back to the beginning, which a pipe cannot. */
bool archive_reader_can_rewind(const struct archive_reader *r);
bool archive_reader_rewind(struct archive_reader *r);

#endif
