/* Measures the disk usage of a directory, and formats sizes. Any thread. */
#ifndef KATENA_BASE_DISK_SIZE_H
#define KATENA_BASE_DISK_SIZE_H

#include <stdatomic.h>
#include <stdint.h>

/* Bytes on the disk below a directory, which other file systems mounted there do not add to. Each hard link
 * counts with its share of the file. Large ones take their time: stop ends it, with what was found so far. */
int64_t disk_size_below(const char *dir, const atomic_bool *stop);

/* In the largest unit that divides it, as Kubernetes writes sizes: "12Mi". */
void disk_size_text(char out[32], int64_t bytes);

#endif
