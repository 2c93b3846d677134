/* Builds the tree of a structural schema from its JSON. See structural.h. */
#include "object/custom/structural.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/apply/field_set.h"
#include "object/registry.h"
#include "pattern/pattern.h"

#include <string.h>

struct tree {
    struct structural root; /* first */
    struct field_arena arena;
    json_t *values; /* that nodes point to */
    struct pattern **patterns;
    json_t *pattern_places; /* by their texts: generated schemas have one pattern a hundred times */
};

const struct structural structural_any = {.nullable = true, .preserves = true};

const char *structural_type_name(enum structural_type type)
{
    static const char *const names[] = {"",        "object", "array",   "string",
                                        "integer", "number", "boolean", "integer,string"};
    return names[type];
}

/* ---- what nodes point to ---- */

static const json_t *keep_value(struct tree *tree, const json_t *schema, const char *keyword)
{
    json_t *copy = json_deep_copy(json_object_get(schema, keyword));
    json_array_append_new(tree->values, copy);
    return copy;
}

static const struct pattern *keep_pattern(struct tree *tree, const char *text)
{
    size_t count = json_object_size(tree->pattern_places);
    size_t place = (size_t)json_int_or((int64_t)count, tree->pattern_places, text);
    if (place == count) {
        json_set_int(tree->pattern_places, text, (int64_t)place);
        tree->patterns = mem_reallocarray(tree->patterns, count + 1, sizeof(struct pattern *));
        tree->patterns[place] = pattern_compile(text, strlen(text), NULL);
    }
    return tree->patterns[place];
}

/* ---- nodes ---- */

static void fill(struct tree *tree, struct structural *node, const json_t *schema);

static const struct structural *make_node(struct tree *tree, const json_t *schema)
{
    if (!json_is_object(schema))
        return NULL;
    struct structural *node = field_arena_alloc(&tree->arena, sizeof(*node));
    fill(tree, node, schema);
    return node;
}

static struct structural_list make_alternatives(struct tree *tree, const json_t *schemas)
{
    size_t count = json_array_size(schemas);
    struct structural *nodes = field_arena_alloc(&tree->arena, count * sizeof(*nodes));
    for (size_t i = 0; i < count; i++)
        fill(tree, &nodes[i], json_array_get(schemas, i));
    return (struct structural_list){nodes, count};
}

static struct structural_list make_properties(struct tree *tree, const json_t *schemas)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(schemas, &count);
    struct structural *nodes = field_arena_alloc(&tree->arena, count * sizeof(*nodes));
    for (size_t i = 0; i < count; i++) {
        fill(tree, &nodes[i], json_object_get(schemas, names[i]));
        nodes[i].name = field_arena_text(&tree->arena, names[i]);
    }
    return (struct structural_list){nodes, count};
}

static struct structural_range range_of(const json_t *schema, const char *min, const char *max)
{
    return (struct structural_range){json_int_or(0, schema, min), json_int_or(INT64_MAX, schema, max)};
}

static bool has_limits(const json_t *schema)
{
    static const char *const keywords[] = {
        "minLength", "maxLength", "minItems",   "maxItems", "minProperties", "maxProperties",
        "minimum",   "maximum",   "multipleOf", "enum",     "required",      "format",
        "pattern",   "allOf",     "anyOf",      "oneOf",    "not",           NULL};
    const char *keyword;
    json_t *value;
    json_object_foreach((json_t *)schema, keyword, value) if (schema_has_text(keywords, keyword)) return true;
    return false;
}

static const struct structural_limits *make_limits(struct tree *tree, const json_t *schema)
{
    const char *pattern = json_str(schema, "pattern");
    struct structural_limits *limits = field_arena_alloc(&tree->arena, sizeof(*limits));
    *limits = (struct structural_limits){
        .length = range_of(schema, "minLength", "maxLength"),
        .items = range_of(schema, "minItems", "maxItems"),
        .properties = range_of(schema, "minProperties", "maxProperties"),
        .minimum = keep_value(tree, schema, "minimum"),
        .maximum = keep_value(tree, schema, "maximum"),
        .multiple_of = keep_value(tree, schema, "multipleOf"),
        .above_minimum = json_bool_at(schema, "exclusiveMinimum"),
        .below_maximum = json_bool_at(schema, "exclusiveMaximum"),
        .values = keep_value(tree, schema, "enum"),
        .required = field_arena_texts(&tree->arena, json_object_get(schema, "required")),
        .format = field_arena_text(&tree->arena, json_str(schema, "format")),
        .pattern_text = field_arena_text(&tree->arena, pattern),
        .pattern = pattern ? keep_pattern(tree, pattern) : NULL,
        .all_of = make_alternatives(tree, json_object_get(schema, "allOf")),
        .any_of = make_alternatives(tree, json_object_get(schema, "anyOf")),
        .one_of = make_alternatives(tree, json_object_get(schema, "oneOf")),
        .excluded = make_node(tree, json_object_get(schema, "not")),
    };
    return limits;
}

static enum structural_type type_of(const json_t *schema)
{
    if (json_bool_at(schema, X_INT_OR_STRING))
        return STRUCTURAL_INT_OR_STRING;
    const char *name = json_str_or_empty(schema, "type");
    for (enum structural_type type = STRUCTURAL_OBJECT; type <= STRUCTURAL_BOOLEAN; type++)
        if (!strcmp(name, structural_type_name(type)))
            return type;
    return STRUCTURAL_ANY;
}

static bool brings_defaults(const struct structural *node)
{
    return node && (node->default_value || node->defaults);
}

static void fill(struct tree *tree, struct structural *node, const json_t *schema)
{
    static const struct structural unsaid = {.nullable = true};
    const json_t *additional = json_object_get(schema, "additionalProperties");
    const char *list_type = json_str_or_empty(schema, X_LIST_TYPE);
    *node = (struct structural){
        .type = type_of(schema),
        .nullable = json_bool_at(schema, "nullable"),
        .preserves = json_bool_at(schema, X_PRESERVE),
        .closed = json_is_false(additional),
        .resource = json_bool_at(schema, X_EMBEDDED),
        .atomic = !strcmp(json_str_or_empty(schema, X_MAP_TYPE), "atomic"),
        .properties = make_properties(tree, json_object_get(schema, "properties")),
        .additional = json_is_boolean(additional) ? &unsaid : make_node(tree, additional),
        .items = make_node(tree, json_object_get(schema, "items")),
        .map_keys = field_arena_texts(&tree->arena, json_object_get(schema, X_LIST_KEYS)),
        .default_value = keep_value(tree, schema, "default"),
        .limits = has_limits(schema) ? make_limits(tree, schema) : NULL,
    };
    if (!strcmp(list_type, "set"))
        node->list_type = SCHEMA_LIST_SET;
    else if (!strcmp(list_type, "map") && node->map_keys && node->items)
        node->list_type = SCHEMA_LIST_MAP;
    if (node->default_value)
        node->default_size = json_dumpb(node->default_value, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY);
    node->defaults = brings_defaults(node->additional) || brings_defaults(node->items);
    for (size_t i = 0; i < node->properties.count; i++)
        node->defaults |= brings_defaults(&node->properties.nodes[i]);
}

struct structural *structural_new(const json_t *schema)
{
    struct tree *tree = mem_zalloc(sizeof(*tree));
    tree->values = json_array();
    tree->pattern_places = json_object();
    fill(tree, &tree->root, schema);
    tree->root.resource = true;
    tree->root.atomic = false; /* its metadata have owners of their own */
    return &tree->root;
}

void structural_free(struct structural *root)
{
    struct tree *tree = (struct tree *)root;
    if (!tree)
        return;
    for (size_t i = 0; i < json_object_size(tree->pattern_places); i++)
        pattern_free(tree->patterns[i]);
    free(tree->patterns);
    json_decref(tree->pattern_places);
    json_decref(tree->values);
    field_arena_free(&tree->arena);
    free(tree);
}

/* ---- finding members ---- */

static int compare_name(const void *name, const void *node)
{
    return strcmp(name, ((const struct structural *)node)->name);
}

const struct structural *structural_property(const struct structural *node, const char *name)
{
    const struct structural_list *list = &node->properties;
    return list->count ? bsearch(name, list->nodes, list->count, sizeof(*node), compare_name) : NULL;
}

const struct structural *structural_member(const struct structural *node, const char *name)
{
    const struct structural *property = structural_property(node, name);
    return property ? property : node->additional;
}

bool structural_is_meta(const struct structural *node, const char *name)
{
    return node->resource &&
           (!strcmp(name, "metadata") || !strcmp(name, "kind") || !strcmp(name, "apiVersion"));
}

const struct schema_message *structural_metadata(void)
{
    return registry_message("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta");
}
