/* Shared by the JSON decoders: the current field path, and the wording of errors. */
#ifndef KATENA_OBJECT_DECODE_INTERNAL_H
#define KATENA_OBJECT_DECODE_INTERNAL_H

#include "object/encoding/decode.h"

/* One step of the way from the root: a member, or an item of the parent's list. The frames of a way live on
 * the stack and are read only to word errors and unknown fields. */
struct decode__frame {
    const struct decode__frame *parent; /* NULL for the root */
    const char *name;                   /* NULL for an item */
    size_t index;
    const struct schema_message *owner; /* the message that the member belongs to; NULL for an item */
    bool merged;                        /* of the root: see decode_merged */
};

/* `json: cannot unmarshal <what> into Go struct field Owner.path of type <type>`. */
int decode__type_error(const struct decode__frame *frame, const char *what, const char *type,
                       struct err *err);

/* The canonical form of a value that is neither a message nor a list nor a map; NULL with err set. */
json_t *decode__scalar(const struct decode__frame *frame, enum schema_type type, const json_t *value,
                       struct err *err);

/* The canonical form of a number: 2.0 is 2, as Go writes it. */
json_t *decode__number(const json_t *value);

/* A message within a custom object; NULL with err set. complete: see decode_json_as_sent. */
json_t *decode__message(const struct decode__frame *frame, const struct schema_message *message,
                        const json_t *value, bool complete, json_t *unknown, struct err *err);

/* Notes a member of the value at frame in unknown, which may be NULL. */
void decode__unknown(json_t *unknown, const struct decode__frame *frame, const char *name);

/* The zero value as JSON shows it; NULL for a type that shows none. */
json_t *decode__zero(enum schema_type type);

#endif
