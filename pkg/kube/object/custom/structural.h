/*
 * The structural schema of a custom resource: a version's openAPIV3Schema as a tree, without its
 * documentation. It is to custom resources what schema_message is to built-in kinds, and can express more:
 * null, lists of lists, undeclared members, limits on values. A tree is immutable. Any thread.
 */
#ifndef KATENA_OBJECT_STRUCTURAL_H
#define KATENA_OBJECT_STRUCTURAL_H

#include "base/err.h"
#include "object/schema.h"

#include <jansson.h>

#define X_PRESERVE "x-kubernetes-preserve-unknown-fields"
#define X_EMBEDDED "x-kubernetes-embedded-resource"
#define X_INT_OR_STRING "x-kubernetes-int-or-string"
#define X_LIST_TYPE "x-kubernetes-list-type"
#define X_LIST_KEYS "x-kubernetes-list-map-keys"
#define X_MAP_TYPE "x-kubernetes-map-type"
#define X_VALIDATIONS "x-kubernetes-validations"

enum structural_type {
    STRUCTURAL_ANY,
    STRUCTURAL_OBJECT,
    STRUCTURAL_ARRAY,
    STRUCTURAL_STRING,
    STRUCTURAL_INTEGER,
    STRUCTURAL_NUMBER,
    STRUCTURAL_BOOLEAN,
    STRUCTURAL_INT_OR_STRING,
};
const char *structural_type_name(enum structural_type type); /* "object", "integer,string" */

struct structural_list {
    const struct structural *nodes;
    size_t count;
};

struct structural_range {
    int64_t min, max;
};

/* What a value has to be beside its type. NULL: nothing is said. */
struct structural_limits {
    struct structural_range length, items, properties;
    const json_t *minimum, *maximum, *multiple_of;
    bool above_minimum, below_maximum; /* the bound itself is not allowed */
    const json_t *values;              /* enum */
    const char *const *required;       /* NULL-terminated */
    const char *format;
    const char *pattern_text;
    const struct pattern *pattern;
    struct structural_list all_of, any_of, one_of;
    const struct structural *excluded; /* not */
};

struct structural {
    const char *name; /* of a property */
    enum structural_type type;
    enum schema_list_type list_type;
    bool nullable;
    bool preserves; /* members that are not declared */
    bool closed;    /* additionalProperties: false */
    bool resource;  /* it has apiVersion, kind and metadata: the root, or an embedded object */
    bool atomic;    /* an object that server-side apply owns as one */
    bool defaults;  /* something in it has a default */
    struct structural_list properties; /* sorted by name */
    const struct structural *additional, *items;
    const char *const *map_keys;            /* NULL-terminated */
    const json_t *default_value;            /* to be copied, never to be counted: threads share it */
    size_t default_size;                    /* of its text */
    const struct structural_limits *limits; /* NULL for most */
};

/* Any value, with all that is in it. */
extern const struct structural structural_any;

/* Takes any JSON, which stays the caller's: what makes no sense in it says nothing (kind/custom/crd_schema.h
 * finds such faults). The caller frees the tree by its root. */
struct structural *structural_new(const json_t *schema);
void structural_free(struct structural *root); /* NULL: nothing */

/* The schema of a declared member; of any member, which may be `additional`. NULL: there is none. */
const struct structural *structural_property(const struct structural *node, const char *name);
const struct structural *structural_member(const struct structural *node, const char *name);
/* Whether a member is the apiVersion, kind or metadata of a resource, which need no declaration. */
bool structural_is_meta(const struct structural *node, const char *name);
const struct schema_message *structural_metadata(void);

/* ---- structural_fit.c: values are changed in place ---- */

enum structural_source {
    STRUCTURAL_SENT,    /* a whole object of a client */
    STRUCTURAL_APPLIED, /* a configuration of server-side apply, in which null says something */
    STRUCTURAL_STORED,  /* metadata are left as they are */
};

/* Takes away what the schema does not know, and null where there may be none. Each unknown member appends
 * `unknown field "spec.foo"` to unknown, which may be NULL. Returns whether anything was taken, or
 * ERR_BAD_REQUEST for metadata that are none. */
int structural_prune(const struct structural *node, json_t *value, enum structural_source source,
                     json_t *unknown, struct err *err);

/* Sets defaults; returns whether any was missing. It stops once the value is too large for the chain. */
bool structural_default(const struct structural *node, json_t *value);

#endif
