/*
 * Schemas: what a Kubernetes type is, as data. Built-in schemas are compiled from api/ into constant tables;
 * those of custom resources are made at run time (crd.h). Decoding (JSON, YAML, protobuf), defaulting,
 * validation, patches, server-side apply, OpenAPI, discovery, table columns and explain all read these.
 */
#ifndef KATENA_OBJECT_SCHEMA_H
#define KATENA_OBJECT_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum schema_type {
    SCHEMA_MESSAGE, /* an object with the fields of `message` */
    SCHEMA_STRING,
    SCHEMA_INT32,
    SCHEMA_INT64,
    SCHEMA_BOOL,
    SCHEMA_DOUBLE,
    SCHEMA_BYTES,         /* base64 in JSON */
    SCHEMA_QUANTITY,      /* resource.Quantity: string or number in JSON */
    SCHEMA_INT_OR_STRING, /* intstr.IntOrString */
    SCHEMA_TIME,          /* metav1.Time */
    SCHEMA_MICRO_TIME,
    SCHEMA_DURATION,
    SCHEMA_RAW,       /* any JSON object: runtime.RawExtension */
    SCHEMA_FIELDS_V1, /* metav1.FieldsV1 */
    SCHEMA_ANY,       /* any JSON value */
    SCHEMA_STRINGS,   /* a list of strings in JSON, a message of items in protobuf (ExtraValue, Verbs) */
    SCHEMA_CHOICE,    /* in JSON the value of one field of `message`: see schema_choose */
};

enum schema_shape { SCHEMA_SINGLE, SCHEMA_LIST, SCHEMA_MAP /* string to type */ };

enum schema_list_type { SCHEMA_LIST_ATOMIC, SCHEMA_LIST_SET, SCHEMA_LIST_MAP };

enum schema_patch {
    SCHEMA_PATCH_DEFAULT, /* a list is replaced, and a map is merged */
    SCHEMA_PATCH_MERGE,
    SCHEMA_PATCH_RETAIN_KEYS,
    SCHEMA_PATCH_MERGE_RETAIN_KEYS,
    SCHEMA_PATCH_REPLACE,
};

struct crd_version;
struct json_t;
struct schema_message;

struct schema_field {
    const char *name;  /* in JSON; "" for an inlined message (its fields are the parent's in JSON, one
                          embedded message in protobuf) */
    uint16_t number;   /* protobuf field number; 0: not in protobuf */
    uint8_t type;      /* enum schema_type */
    uint8_t shape;     /* enum schema_shape */
    uint8_t list_type; /* enum schema_list_type, for server-side apply */
    uint8_t patch;     /* enum schema_patch, for strategic merge */
    bool required;     /* OpenAPI: not optional */
    bool omit_empty;   /* a zero value is left out of JSON */
    bool pointer;      /* optional scalar with presence: absent differs from zero */
    bool atomic;       /* a struct or map that server-side apply owns as one */
    const struct schema_message *message; /* for SCHEMA_MESSAGE, of the value, list item or map value */
    const char *merge_key;                /* strategic merge; NULL: none */
    const char *const *map_keys;          /* NULL-terminated x-kubernetes-list-map-keys; NULL: none */
    const char *default_json;             /* NULL: none */
    const char *const *enum_values;       /* NULL-terminated; NULL: any */
    const char *description;
};

/* One member of the JSON object that a message is: its own fields and those of inlined messages. */
struct schema_member {
    const char *name;
    size_t name_len;
    const struct schema_field *field;
    uint8_t turn; /* 1 + the field's place in `numbers`; 0: it has no number, or is an inlined message's */
};

struct schema_message {
    const char *name; /* "io.k8s.api.core.v1.PodSpec", as OpenAPI v2 names it */
    const char *description;
    const struct schema_field *fields; /* sorted as declared */
    size_t field_count;
    const uint8_t *numbers; /* fields in the order of their protobuf numbers */
    uint64_t always;        /* a bit for each of these that protobuf has whether or not it is set */
    const struct schema_member *members; /* in the order in which JSON shows them */
    size_t member_count;
    const uint8_t *index; /* members sorted by length and bytes of their names */
    bool atomic;          /* server-side apply owns it as one wherever it stands */
    const char *group;    /* of a message that carries kind and apiVersion; NULL otherwise */
    const char *version;
    const char *kind;
    struct crd_version *custom; /* of a custom object, which has a structural schema instead of fields */
};

/* A column of `kubectl get`, as data: path is an expression that table.c evaluates
 * (docs/internals/adding-a-kind.md). */
struct schema_column {
    const char *name;
    const char *type;   /* string, integer, date, … */
    const char *format; /* "name" for the first */
    const char *description;
    int priority; /* 0: always; 1: -o wide */
    const char *expression;
};

struct schema_subresource {
    const char *name; /* "status", "scale", "log", … */
    const char *kind;
    const char *group; /* of kind; NULL: the resource's own */
    const char *version;
    const char *const *verbs;
};

/* What becomes of a change on the side of a partition that lost, see docs/internals/replay.md. */
enum schema_after {
    SCHEMA_AFTER_MERGE,
    SCHEMA_AFTER_RECORD, /* each object is made once, and says what was true then: it comes back as it is */
    SCHEMA_AFTER_HEARTBEAT, /* a change says nothing once it is late */
    SCHEMA_AFTER_DERIVED,   /* controllers make it out of what they see, and will look again */
};

/* How a field is merged where two sides of a partition changed it; by default a conflict is told. */
enum schema_merge {
    SCHEMA_MERGE_QUIET,  /* the current value wins without a word */
    SCHEMA_MERGE_KEPT,   /* always the current value: no part of what a client said */
    SCHEMA_MERGE_FROZEN, /* always the current value; another one is told */
};

struct schema_merge_rule {
    const char *path; /* "spec.ports[].nodePort" */
    bool twins;       /* only where two objects were made under one name */
    enum schema_merge merge;
};

/* A kind that the API serves. */
struct schema_kind {
    /* Whose objects these are, in a form of its own (kind/form.h); NULL: they are stored as this kind. All
     * paths below are those of the stored form. */
    const struct schema_kind *stored;
    struct crd_version *custom; /* NULL: it is built in */
    bool hidden; /* not served to clients, but the node's own components look after its objects */
    const char *group;
    const char *version;
    const char *kind;
    const char *list_kind;
    const char *plural;
    const char *singular;
    const char *const *short_names; /* NULL-terminated; may be NULL */
    const char *const *categories;
    bool namespaced;
    bool virtual_;        /* answered, never stored: the reviews */
    bool opens_namespace; /* an object is the namespace of its name */
    bool has_generation;  /* metadata.generation counts changes of spec */
    const char *const *verbs;
    const struct schema_subresource *subresources;
    size_t subresource_count;
    const struct schema_column *columns;
    size_t column_count;
    const char *const *field_selectors; /* beside metadata.name and metadata.namespace */
    const char *const *field_aliases;   /* pairs of another name for a selector, and the field */
    const char *const *immutable;       /* field paths that no update may change */
    const char *const *status_keeps;    /* members of metadata that an update of its status leaves */
    const char *const *pod_template;    /* the members that lead to a template of pods */
    enum schema_after after_partition;
    const struct schema_merge_rule *merge_rules; /* the first that fits counts */
    size_t merge_rule_count;
    const char *deprecated;     /* what every answer warns of; NULL: nothing */
    bool conditional;           /* an update must name the version that it replaces */
    bool update_creates;        /* an update of what is not there makes it */
    bool sealed;                /* its contents are secret, also in the chain */
    bool delete_answers_object; /* a deletion is answered with the object, not a Status */
    unsigned rules;             /* what the API does with its objects: see kind/kind.h */
    const struct schema_message *message;
    const struct schema_message
        *list_message; /* {ListMeta metadata, items}; NULL for what cannot be listed */
};

/* The kind as which its objects are stored: itself, mostly. */
static inline const struct schema_kind *schema_stored(const struct schema_kind *kind)
{
    return kind->stored ? kind->stored : kind;
}

/* Among all forms and versions of a resource, the one as which objects are written to the chain. */
const struct schema_kind *schema_storage(const struct schema_kind *kind);

static inline bool schema_is_storage(const struct schema_kind *kind)
{
    return schema_storage(kind) == kind;
}

/* Negative when clients prefer version a: v2, v1, v2beta1, v1beta2, v1alpha1, then all others by name. */
int schema_version_order(const char *a, const char *b);

/* The field of a SCHEMA_CHOICE that takes a value: a list, a boolean, or else the message. */
const struct schema_field *schema_choose(const struct schema_message *choice, const struct json_t *value);

/* Whether a NULL-terminated list, which may be NULL, has the text. */
bool schema_has_text(const char *const *list, const char *text);

/* NULL: the kind has no such subresource. */
const struct schema_subresource *schema_subresource_find(const struct schema_kind *kind, const char *name);

#define SCHEMA_MEMBER_MAX 255 /* members of one message */
#define SCHEMA_FIELD_MAX 64   /* fields of one that has a form in protobuf */

/* The member with this JSON name, found by binary search; its place is member - message->members. */
const struct schema_member *schema_member_find(const struct schema_message *message, const char *name,
                                               size_t len);

/* Whether a message has a form in protobuf: its fields have numbers. */
bool schema_in_protobuf(const struct schema_message *message);

/* The field with this JSON name, also through inlined messages; NULL when there is none. */
const struct schema_field *schema_field_by_name(const struct schema_message *message, const char *name);
const struct schema_field *schema_field_by_number(const struct schema_message *message, unsigned number);

#endif
