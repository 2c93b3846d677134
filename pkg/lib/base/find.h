/*
 * memmem for a short part in a text of some hundred bytes, of which lists go through thousands. glibc's makes
 * a table for each call, and its steps wait for each other. Pure.
 */
#ifndef KATENA_BASE_FIND_H
#define KATENA_BASE_FIND_H

#include <stddef.h>

/* Where the part first stands in the text; NULL: nowhere. */
const char *find_bytes(const char *text, size_t len, const char *part, size_t part_len);

#endif
