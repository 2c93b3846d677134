/* Helpers for accessing jansson values. The macros pass paths as NULL-terminated lists of member names. */
#ifndef KATENA_CODEC_JSON_H
#define KATENA_CODEC_JSON_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define JSON_DEPTH_MAX 128

/* The value at a path of members, borrowed; NULL when any step is missing. */
json_t *json_at_(const json_t *value, ...) __attribute__((sentinel));
#define json_at(value, ...) json_at_((value), __VA_ARGS__, NULL)

/* The string, integer or boolean at a path; NULL, fallback or false when it is missing or of another type. */
#define json_str(value, ...) json_string_value(json_at_((value), __VA_ARGS__, NULL))
#define json_str_or_empty(value, ...) json_or_empty_(json_at_((value), __VA_ARGS__, NULL))
#define json_int_or(fallback, value, ...) json_int_or_((fallback), json_at_((value), __VA_ARGS__, NULL))
#define json_bool_at(value, ...) json_is_true(json_at_((value), __VA_ARGS__, NULL))
const char *json_or_empty_(const json_t *value);
int64_t json_int_or_(int64_t fallback, const json_t *value);

/* "object", "array", "string", "number", "bool" or "null": how Go's decoder calls a JSON value. */
const char *json_kind_name(const json_t *value);

/* The object member `name` of object, made when it is missing or null. Borrowed. */
json_t *json_object_ensure(json_t *object, const char *name);
json_t *json_array_ensure(json_t *object, const char *name);

/* Sets a member to a string or an integer. */
void json_set_str(json_t *object, const char *name, const char *value);
void json_set_int(json_t *object, const char *name, int64_t value);

/* The names of an object's members in byte order, *count of them. The caller frees the array; the names are
 * the object's. */
const char **json_sorted_keys(const json_t *object, size_t *count);

/* Appends a text to notes, a json array, that is not there yet. Findings about one input are 100 at most, as
 * with Kubernetes' decoder: nobody reads more. */
void json_note(json_t *notes, const char *text, size_t len);

/* Whether json_note takes no more. */
bool json_notes_full(const json_t *notes);

/* Appends a text that equal values share, and only they, as json_equal has it: for finding a value by hash.
 * value NULL has the empty text. */
void json_put_identity(struct buf *out, const json_t *value);

/* Appends the compact text of a value; members keep their order. */
void json_dump_buf(struct buf *out, const json_t *value);

/* Parses one JSON text; the error is worded as Kubernetes' decoder words it, without a prefix. Duplicate
 * members, U+0000 in a member's name and more than JSON_DEPTH_MAX levels are refused. Texts may have U+0000:
 * json_string_length is their length, and names, paths and the like are refused by whoever takes them as C
 * strings (json_has_nul). The caller owns the result. */
json_t *json_parse(const void *text, size_t len, struct err *err);

/* The same, but a value with U+0000 is refused, too. All nodes have to agree on what the rules of the chain
 * read, so those read with this. */
json_t *json_parse_without_nul(const void *text, size_t len, struct err *err);

/* Whether a value is a text with U+0000, which a C string would cut short. */
bool json_has_nul(const json_t *value);

/* The same for what this program has written: deeper, since managed fields nest what clients have sent, and
 * of duplicate members the last one counts. */
json_t *json_parse_stored(const void *text, size_t len, struct err *err);

/* Whether json_parse_stored would read the text; makes no values, so it costs little. */
bool json_is_stored(const void *text, size_t len, struct err *err);

/* The beginning of an object that this program has written: its members up to and with `last`, and that one
 * only up to its member `except`. Nothing behind is looked at. */
json_t *json_parse_beginning(const void *text, size_t len, const char *last, const char *except,
                             struct err *err);

/* The same as json_parse, but of duplicate members the last one counts, and each duplicate appends `duplicate
 * field "spec.x"` to duplicates, a json array. */
json_t *json_parse_reporting(const void *text, size_t len, json_t *duplicates, struct err *err);

#endif
