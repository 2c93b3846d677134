/* Formats JSON values as Go prints them after decoding, for the error messages that show them. Pure. */
#ifndef KATENA_OBJECT_GO_VALUE_H
#define KATENA_OBJECT_GO_VALUE_H

#include "base/buf.h"

#include <jansson.h>

/* As by %v: `map[a:1 b:[x y]]`. */
void go_value_append(struct buf *out, const json_t *value);

/* As by %#v: `map[string]interface {}{"a":1, "b":[]interface {}{"x", "y"}}`. */
void go_value_append_syntax(struct buf *out, const json_t *value);

#endif
