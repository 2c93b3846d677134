/*
 * A position in a schema, for field ownership: either atomic (owned as a whole) or granular (its parts are
 * owned separately). Shared by the code that traverses values. Pure.
 */
#ifndef KATENA_OBJECT_FIELD_PLACE_H
#define KATENA_OBJECT_FIELD_PLACE_H

#include "base/buf.h"
#include "object/apply/field_set.h"
#include "object/schema.h"

#include <jansson.h>

enum field_shape {
    FIELD_LEAF,
    FIELD_STRUCT,
    FIELD_MAP,
    FIELD_LIST_BY_KEY,
    FIELD_LIST_BY_VALUE, /* a set */
};

struct field_place {
    enum field_shape shape;
    const struct schema_message *message; /* of a struct, or of the items of a map or a list by key */
    const struct schema_field *field;     /* NULL for the root and for items */
    const struct structural *node;        /* instead of both, in a custom object */
};

struct field_place field_place_of_message(const struct schema_message *message);
struct field_place field_place_of(const struct schema_field *field);
/* The place of a member of a struct or map. False: the schema has no such field. */
bool field_place_member(struct field_place place, const char *name, struct field_place *out);
/* Whether the schema names this member, or only takes it as a map takes any. */
bool field_place_declares(struct field_place place, const char *name);
struct field_place field_place_of_node(const struct structural *node);
/* The place as it is for a value (NULL: absent). A custom object may have anything where its schema says no
 * type, or said another one before: what has not the shape of its place is owned as one. */
struct field_place field_place_for(struct field_place place, const json_t *value);
/* The names of the key fields of a list by key, NULL-terminated. */
const char *const *field_place_keys(struct field_place place);
struct field_place field_place_item(struct field_place place);
bool field_place_is_map(struct field_place place);
bool field_place_is_list(struct field_place place);

/* Puts the path element of a list's item into out; false when it has none. */
bool field_place_element(struct field_place place, const json_t *item, struct buf *out);

/* A path one element longer; element keeps its text. */
struct field_path field_path_member(const struct field_path *parent, struct buf *element, const char *name);
struct field_path field_path_item(const struct field_path *parent, const struct buf *element);

/* Whether a value is an object or a list with something in it. */
bool field_value_has_parts(const json_t *value);

#endif
