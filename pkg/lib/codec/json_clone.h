/*
 * json_deep_copy for what requests copy. jansson's looks for cycles, and prints the address of each object
 * and array for that, which is half of its work; a value that was read from a text has none.
 */
#ifndef KATENA_CODEC_JSON_CLONE_H
#define KATENA_CODEC_JSON_CLONE_H

#include <jansson.h>

/* The caller owns it; NULL of NULL. The value is only read, so other threads may read it, too. */
json_t *json_clone(const json_t *value);

#endif
