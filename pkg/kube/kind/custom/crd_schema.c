/* See crd_schema.h. Decoding has left out keywords that are false or empty. */
#include "kind/custom/crd_schema.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/custom/schema_rules.h"
#include "object/custom/format.h"
#include "pattern/pattern.h"

#include <string.h>

struct forbidden {
    const char *keyword, *detail;
};

static const struct forbidden nowhere[] = {
    {"id", "id is not supported"},
    {"additionalItems", "additionalItems is not supported"},
    {"patternProperties", "patternProperties is not supported"},
    {"definitions", "definitions is not supported"},
    {"dependencies", "dependencies is not supported"},
    {"$ref", "$ref is not supported"},
    {"$schema", "$schema is not supported"},
    {"uniqueItems", "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"},
    {NULL, NULL},
};

static const struct forbidden not_in_alternatives[] = {
    {"default", "must be undefined to be structural"},
    {"description", "must be empty to be structural"},
    {"nullable", "must be false to be structural"},
    {"title", "must be empty to be structural"},
    {"type", "must be empty to be structural"},
    {X_EMBEDDED, "must be false to be structural"},
    {X_INT_OR_STRING, "must be false to be structural"},
    {X_LIST_KEYS, "must be empty to be structural"},
    {X_LIST_TYPE, "must be undefined to be structural"},
    {X_MAP_TYPE, "must be undefined to be structural"},
    {X_PRESERVE, "must be false to be structural"},
    {X_VALIDATIONS, "must be empty to be structural"},
    {NULL, NULL},
};

static const struct forbidden not_at_root[] = {
    {"additionalProperties", "must not be used at the root"},
    {"nullable", "nullable cannot be true at the root"},
    {NULL, NULL},
};

static const char *const alternatives[] = {"allOf", "anyOf", "oneOf", NULL};

static void forbid(struct field_errors *errors, const struct where *at, const json_t *schema,
                   const struct forbidden *list)
{
    for (; list->keyword; list++)
        if (json_object_get(schema, list->keyword))
            error_forbidden(errors, AT(at, list->keyword), list->detail);
}

static bool has_only(const json_t *object, const char *const *names)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)object, name, value) if (!is_one_of(name, names)) return false;
    return true;
}

/* ---- what restricts values ---- */

static void check_restrictions(struct field_errors *errors, const struct where *at, const json_t *schema);

static void check_alternative(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    const char *name;
    json_t *property;
    if (!json_is_object(schema))
        return;
    if (json_is_object(json_object_get(schema, "additionalProperties")))
        error_forbidden(errors, AT(at, "additionalProperties"), "must be undefined to be structural");
    forbid(errors, at, schema, not_in_alternatives);
    check_restrictions(errors, at, schema);
    check_alternative(errors, AT(at, "items"), json_object_get(schema, "items"));
    json_object_foreach(json_object_get(schema, "properties"), name, property)
    {
        if (!strcmp(name, "metadata"))
            error_forbidden(errors, AT_PROPERTY(at, name), "must not be specified in a nested context");
        check_alternative(errors, AT_PROPERTY(at, name), property);
    }
}

/* The one pair of alternatives that may name types. */
static bool is_int_or_string(const json_t *list)
{
    const json_t *first = json_array_get(list, 0), *second = json_array_get(list, 1);
    return json_array_size(list) == 2 && json_object_size(first) == 1 && json_object_size(second) == 1 &&
           !strcmp(text_at(first, "type"), "integer") && !strcmp(text_at(second, "type"), "string");
}

static void check_pattern(struct field_errors *errors, const struct where *at, const char *text)
{
    struct err err;
    struct pattern *pattern = pattern_compile(text, strlen(text), &err);
    if (!pattern) {
        mem_auto char *detail = mem_printf("must be a valid regular expression, but isn't: %s", err.message);
        error_invalid_text(errors, at, text, detail);
    }
    pattern_free(pattern);
}

static void check_restrictions(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    size_t i;
    json_t *item;
    const json_t *additional = json_object_get(schema, "additionalProperties");
    forbid(errors, at, schema, nowhere);
    if (json_object_get(schema, "properties") && additional && !json_is_true(additional))
        error_forbidden(errors, AT(at, "additionalProperties"),
                        "additionalProperties and properties are mutual exclusive");
    if (json_is_array(json_object_get(schema, "items")))
        error_forbidden(errors, AT(at, "items"), "items must be a schema object and not an array");
    if (json_str(schema, "pattern"))
        check_pattern(errors, AT(at, "pattern"), text_at(schema, "pattern"));
    for (const char *const *keyword = alternatives; *keyword; keyword++) {
        const json_t *list = json_object_get(schema, *keyword);
        if (strcmp(*keyword, "anyOf") != 0 || !is_int_or_string(list))
            json_array_foreach(list, i, item) check_alternative(errors, AT_INDEX(AT(at, *keyword), i), item);
    }
    check_alternative(errors, AT(at, "not"), json_object_get(schema, "not"));
}

/* What the alternatives of the root speak of has to be declared outside of them. `said` is at `from`. */
static void check_declared(struct field_errors *errors, const struct where *at, const json_t *schema,
                           const struct where *from, const json_t *said)
{
    const char *name;
    size_t i;
    json_t *inner;
    if (said && !schema) {
        buf_auto struct buf path = BUF_INIT;
        where_append(&path, from);
        mem_auto char *detail = mem_printf("because it is defined in %s", buf_str(&path));
        error_required(errors, at, detail);
    }
    if (!said || !schema)
        return;
    check_declared(errors, at, schema, AT(from, "not"), json_object_get(said, "not"));
    for (const char *const *keyword = alternatives; *keyword; keyword++)
        json_array_foreach(json_object_get(said, *keyword), i, inner)
            check_declared(errors, at, schema, AT_INDEX(AT(from, *keyword), i), inner);
    if (said == schema)
        return;
    check_declared(errors, AT(at, "items"), json_object_get(schema, "items"), AT(from, "items"),
                   json_object_get(said, "items"));
    json_object_foreach(json_object_get(said, "properties"), name, inner) check_declared(
        errors, AT_PROPERTY(at, name), json_at(schema, "properties", name), AT_PROPERTY(from, name), inner);
}

/* ---- the structure ---- */

static void check_meta_types(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    static const char *const names[] = {"apiVersion", "kind", "metadata", NULL};
    for (const char *const *name = names; *name; name++) {
        const json_t *property = json_at(schema, "properties", *name);
        bool object = !strcmp(*name, "metadata");
        if (property && strcmp(text_at(property, "type"), object ? "object" : "string") != 0)
            error_invalid_text(errors, AT(AT_PROPERTY(at, *name), "type"), text_at(property, "type"),
                               object ? "must be object" : "must be string");
        if (json_bool_at(property, X_EMBEDDED))
            error_forbidden(errors, AT(AT_PROPERTY(at, *name), X_EMBEDDED),
                            "must not be used inside of resource meta");
    }
}

static void check_embedded(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    crd_schema__expect(errors, at, schema, "type", "object", "must be object if " X_EMBEDDED " is true");
    if (json_object_get(schema, "additionalProperties"))
        error_forbidden(errors, AT(at, "additionalProperties"), "must not be used if " X_EMBEDDED " is set");
    if (!json_bool_at(schema, X_PRESERVE) && !json_object_get(schema, "properties"))
        error_required(errors, AT(at, "properties"),
                       "must not be empty if " X_EMBEDDED " is true without " X_PRESERVE);
    if (json_bool_at(schema, X_INT_OR_STRING))
        error_invalid(errors, AT(at, X_EMBEDDED), json_true(),
                      "must be false if " X_INT_OR_STRING " is true");
    check_meta_types(errors, at, schema);
}

/* untyped is what to say where it has no type. */
static void check_type(struct field_errors *errors, const struct where *at, const json_t *schema,
                       const char *untyped)
{
    static const char *const types[] = {"array", "boolean", "integer", "number", "object", "string", NULL};
    const char *type = text_at(schema, "type");
    const json_t *preserves = json_object_get(schema, X_PRESERVE);
    if (json_bool_at(schema, X_EMBEDDED))
        check_embedded(errors, at, schema);
    else if (*type)
        check_enum(errors, AT(at, "type"), type, types);
    else if (!json_bool_at(schema, X_INT_OR_STRING) && !json_is_true(preserves))
        error_required(errors, AT(at, "type"), untyped);
    if (json_is_false(preserves))
        error_invalid(errors, AT(at, X_PRESERVE), preserves, "must be true or undefined");
    if (json_is_true(preserves) && json_bool_at(schema, X_INT_OR_STRING))
        error_invalid(errors, AT(at, X_PRESERVE), preserves, "must be false if " X_INT_OR_STRING " is true");
    if (!strcmp(type, "array") && !json_object_get(schema, "items"))
        error_required(errors, AT(at, "items"), "must be specified");
}

static void check_structure(struct field_errors *errors, const struct where *at, const json_t *schema,
                            const char *untyped)
{
    static const char untyped_member[] = "must not be empty for specified object fields";
    json_t *properties = json_object_get(schema, "properties"), *property;
    const json_t *additional = json_object_get(schema, "additionalProperties");
    const char *name;
    if (!json_is_object(schema))
        return;
    check_type(errors, at, schema, untyped);
    check_restrictions(errors, at, schema);
    crd_schema__check_collection(errors, at, schema);
    json_object_foreach(properties, name, property)
        check_structure(errors, AT_PROPERTY(at, name), property, untyped_member);
    check_structure(errors, AT(at, "additionalProperties"), additional, untyped_member);
    check_structure(errors, AT(at, "items"), json_object_get(schema, "items"),
                    "must not be empty for specified array items");
}

static void check_root(struct field_errors *errors, const struct where *at, const json_t *schema,
                       bool has_status)
{
    static const char *const of_metadata[] = {"type",    "properties",   "default",
                                              "example", "externalDocs", NULL};
    static const char *const names[] = {"name", "generateName", NULL};
    static const char *const about_the_whole[] = {
        "allOf",         "anyOf",         "oneOf",    "not",      "enum", "default",
        "minProperties", "maxProperties", X_EMBEDDED, X_MAP_TYPE, NULL};
    const json_t *metadata = json_at(schema, "properties", "metadata");
    forbid(errors, at, schema, not_at_root);
    if (json_object_get(schema, "type"))
        crd_schema__expect(errors, at, schema, "type", "object", "must be object at the root");
    check_meta_types(errors, at, schema);
    if (!has_only(metadata, of_metadata) || !has_only(json_object_get(metadata, "properties"), names))
        error_forbidden(errors, AT_PROPERTY(at, "metadata"),
                        "must not specify anything other than name and generateName, but metadata is "
                        "implicitly specified");
    for (const char *const *keyword = about_the_whole; has_status && *keyword; keyword++)
        if (json_object_get(schema, *keyword))
            error_forbidden(errors, AT(at, *keyword),
                            "is not allowed at the root of the schema if the status subresource is enabled");
    check_declared(errors, at, schema, at, schema);
}

/* ---- defaults ---- */

/* in_meta: pruning leaves it alone there. */
static void check_default(struct field_errors *errors, const struct where *at, const struct structural *node,
                          bool in_meta)
{
    struct err err;
    json_auto_t *value = json_deep_copy(node->default_value), *unknown = json_array();
    if (!in_meta && structural_prune(node, value, STRUCTURAL_APPLIED, unknown, &err) < 0)
        error_invalid(errors, at, node->default_value, err.message);
    else if (json_array_size(unknown))
        error_invalid(errors, at, node->default_value, "must not have unknown fields");
    else
        custom_check_value(errors, at, node, value, NULL);
}

static void check_defaults(struct field_errors *errors, const struct where *at, const struct structural *node,
                           bool in_meta)
{
    if (!node)
        return;
    if (node->default_value)
        check_default(errors, AT(at, "default"), node, in_meta);
    check_defaults(errors, AT(at, "items"), node->items, in_meta);
    for (size_t i = 0; i < node->properties.count; i++) {
        const struct structural *property = &node->properties.nodes[i];
        check_defaults(errors, AT_PROPERTY(at, property->name), property,
                       in_meta || structural_is_meta(node, property->name));
    }
}

static void check_root_defaults(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    struct structural *root = structural_new(schema);
    for (size_t i = 0; i < root->properties.count; i++) {
        const struct structural *property = &root->properties.nodes[i];
        if (!structural_is_meta(root, property->name) || (!property->default_value && !property->defaults))
            continue;
        mem_auto char *detail = mem_printf("must not be set in top-level %s", property->name);
        error_forbidden(errors, AT(AT_PROPERTY(at, property->name), "default"), detail);
    }
    check_defaults(errors, at, root, false);
    structural_free(root);
}

void crd_schema_check(struct field_errors *errors, const struct where *at, const json_t *schema,
                      bool has_status)
{
    size_t before = errors->count + errors->more;
    check_root(errors, at, schema, has_status);
    check_structure(errors, at, schema, "must not be empty at the root");
    if (errors->count + errors->more == before)
        check_root_defaults(errors, at, schema);
    if (errors->count + errors->more == before)
        schema_rules_check(errors, at, schema);
}

void crd_schema_warn(json_t *out, const json_t *schema)
{
    const char *name, *format = json_str(schema, "format");
    json_t *property;
    if (!json_is_object(schema))
        return;
    if (format && !strcmp(text_at(schema, "type"), "string") && !format_known(format))
        warn_at(out, NULL, "unrecognized format \"%s\"", format);
    json_object_foreach(json_object_get(schema, "properties"), name, property) crd_schema_warn(out, property);
    crd_schema_warn(out, json_object_get(schema, "items"));
    crd_schema_warn(out, json_object_get(schema, "additionalProperties"));
}
