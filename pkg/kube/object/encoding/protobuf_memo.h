/*
 * A cache (memo) for protobuf encoding, so that what the objects of a list have in common is encoded once.
 * Adjacent objects in a list mostly come from the same template, so a memo keeps, for each field path, the
 * last JSON text seen there and its encoded bytes.
 *
 * A memo does not change the output. It belongs to one thread at a time, takes at most 256 KiB, and is empty
 * when zeroed. The schemas that it has seen have to outlive it.
 */
#ifndef KATENA_OBJECT_PROTOBUF_MEMO_H
#define KATENA_OBJECT_PROTOBUF_MEMO_H

#include "codec/json_cursor.h"
#include "object/schema.h"

struct protobuf_memo {
    struct protobuf_memo_entry **entries;
    size_t size; /* of all of them */
};

/* Where an object or array stands. */
struct protobuf_place {
    const struct schema_field *field;
    uint32_t path; /* a hash of the way there */
};

/* If the text that was noted for the place follows: passes it, and appends its bytes. */
bool protobuf_memo_repeat(const struct protobuf_memo *memo, struct protobuf_place place,
                          struct json_cursor *in, struct buf *out);

/* Copies the text of a whole object or array, and the bytes that it has given, unless they are too long. */
void protobuf_memo_note(struct protobuf_memo *memo, struct protobuf_place place, struct json_text text,
                        const char *bytes, size_t len);

void protobuf_memo_free(struct protobuf_memo *memo);

#endif
