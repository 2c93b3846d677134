/* The types of CEL, and those that OpenAPI schemas give to JSON values. They live in a unit (cel.h). */
#ifndef KATENA_CEL_TYPE_H
#define KATENA_CEL_TYPE_H

#include "base/buf.h"

#include <jansson.h>

/* What estimates take for the largest request, in bytes. */
#define CEL_REQUEST_MAX (3 * 1024 * 1024)

struct cel_unit;

enum cel_kind {
    CEL_NULL,
    CEL_ERROR,
    /* those with an order */
    CEL_BOOL,
    CEL_INT,
    CEL_UINT,
    CEL_DOUBLE,
    CEL_STRING,
    CEL_BYTES,
    CEL_DURATION,
    CEL_TIMESTAMP,
    /* those that are made of others */
    CEL_LIST,
    CEL_MAP,
    CEL_TYPE,
    CEL_OPTIONAL,
    /* those of Kubernetes' libraries */
    CEL_IP,
    CEL_CIDR,
    CEL_URL,
    CEL_QUANTITY,
    CEL_SEMVER,
    CEL_FORMAT,
    CEL_AUTHORIZER,
    CEL_PATH_CHECK,
    CEL_GROUP_CHECK,
    CEL_RESOURCE_CHECK,
    CEL_DECISION,
    CEL_OBJECT,
    /* those that no value has */
    CEL_DYN,
    CEL_PARAMETER,
};

struct cel_field {
    const char *name; /* as in JSON, not escaped */
    const struct cel_type *type;
    size_t number; /* how many were added before it */
};

struct cel_type {
    enum cel_kind kind;
    bool unordered;              /* a list that is a set, or a map by its map_keys */
    bool lacks_nothing;          /* a map of maps in which any other key has an empty one */
    bool has_any_field;          /* an object whose fields are not declared, and all dyn */
    const struct cel_type *key;  /* of a map */
    const struct cel_type *item; /* of a list, map, optional or type; what a parameter stands for */
    const json_t *map_keys;
    const char *name;         /* of an object; two objects are of one type only if they have one cel_type */
    struct cel_field *fields; /* by name */
    size_t field_count;
    uint64_t size_max;     /* bytes, items or entries, for estimates */
    uint64_t json_len_min; /* bytes that a value takes in a request */
};

/* The type of a kind that needs no more to be said: CEL_T(STRING). */
extern const struct cel_type cel_plain_types[CEL_PARAMETER];
#define CEL_T(kind) (&cel_plain_types[CEL_##kind])

/* A list, map or optional; key is NULL but for maps. */
struct cel_type *cel_type_new(struct cel_unit *unit, enum cel_kind kind, const struct cel_type *key,
                              const struct cel_type *item);

/* An object with room for so many fields. The names of fields are borrowed. */
struct cel_type *cel_type_new_object(struct cel_unit *unit, const char *name, size_t fields_max);
void cel_type_add_field(struct cel_type *object, const char *name, const struct cel_type *type);
const struct cel_field *cel_type_field(const struct cel_type *object, const char *name, size_t len);

/* The type of what a structural schema describes; NULL where it leaves that open. A resource has apiVersion,
 * kind and metadata's name and generateName whatever the schema says. The type borrows from the schema. */
const struct cel_type *cel_type_of_schema(struct cel_unit *unit, const json_t *schema, const char *name,
                                          bool is_resource);

/* Whether the language keeps a word for itself, so that no variable can have it for a name. */
bool cel_is_reserved(const char *word, size_t len);

/* As messages have it: "list(string)". */
void cel_type_append(struct buf *out, const struct cel_type *type);

#endif
