/*
 * A fast memmem for a short substring in a text of some hundred bytes; list requests search thousands of
 * these. glibc's builds a table for each call, and each of its steps depends on the previous one. Pure.
 */
#ifndef KATENA_BASE_FIND_H
#define KATENA_BASE_FIND_H

#include <stddef.h>

/* Where the part first stands in the text; NULL: nowhere. */
const char *find_bytes(const char *text, size_t len, const char *part, size_t part_len);

#endif
