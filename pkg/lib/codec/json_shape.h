/*
 * Checks the types and bounds of JSON that has no schema in api/, such as that in an annotation, against a
 * table. Pure; all arguments are borrowed.
 */
#ifndef KATENA_CODEC_JSON_SHAPE_H
#define KATENA_CODEC_JSON_SHAPE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum json_shape_type {
    JSON_SHAPE_BOOL,
    JSON_SHAPE_COUNT,  /* an integer from 0 to max */
    JSON_SHAPE_NAME,   /* up to max letters, digits, dots and dashes */
    JSON_SHAPE_HEX,    /* exactly max hexadecimal digits, in lower case */
    JSON_SHAPE_TEXT,   /* up to max bytes without control characters */
    JSON_SHAPE_PATH,   /* such a text that is an absolute path */
    JSON_SHAPE_TIME,   /* as in RFC 3339 */
    JSON_SHAPE_IP,     /* an address, or "" */
    JSON_SHAPE_OBJECT, /* inner: its members, all optional, and then an entry without a name */
    JSON_SHAPE_MAP,    /* up to max members; inner: the shape of their names, and that of their values */
    JSON_SHAPE_LIST,   /* up to max items; inner: their shape */
    JSON_SHAPE_OPAQUE, /* an object with any members, of up to max bytes */
};

struct json_shape {
    const char *name; /* as a member of an object */
    enum json_shape_type type;
    int64_t max;
    const struct json_shape *inner;
};

/* ERR_INVALID names the member that does not fit. What is absent, or equals the value at the same place in
 * `before`, is not checked, since another writer may have put it there. */
int json_shape_check(const json_t *value, const json_t *before, const struct json_shape *shape,
                     struct err *err);

/* The length of the value's compact text; 0 for NULL. */
size_t json_compact_length(const json_t *value);
/* Whether a text is that value in JSON, and not longer than its compact text. */
bool json_is_compact_text_of(const char *text, const json_t *value);

#endif
