/*
 * A faster json_deep_copy for the values that requests copy. jansson's checks for cycles, and for that
 * formats the address of each object and array, which is half of its work. A value that was parsed from text
 * has no cycles.
 */
#ifndef KATENA_CODEC_JSON_CLONE_H
#define KATENA_CODEC_JSON_CLONE_H

#include <jansson.h>

/* The caller owns it; NULL of NULL. The value is only read, so other threads may read it, too. */
json_t *json_clone(const json_t *value);

#endif
