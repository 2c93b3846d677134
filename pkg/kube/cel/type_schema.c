/*
 * Types from OpenAPI schemas. Where a schema does not bound a size, the bound is what fits into a request;
 * the numbers are Kubernetes', since they decide which rules are accepted.
 */
#include "cel/cel.h"

#include "base/mem.h"
#include "codec/json.h"

#define CONTENT_MAX (CEL_REQUEST_MAX - 2) /* between quotes or brackets */
#define NAME_MAX_LEN 200

static const struct cel_type any_string = {CEL_STRING, .size_max = CONTENT_MAX, .json_len_min = 2};

static const struct {
    const char *format;
    struct cel_type type;
} times[] = {
    {"duration", {CEL_DURATION, .size_max = 32, .json_len_min = 3}},
    {"date", {CEL_TIMESTAMP, .size_max = 12, .json_len_min = 12}},
    {"date-time", {CEL_TIMESTAMP, .size_max = 32, .json_len_min = 21}},
};

static uint64_t bound(const json_t *schema, const char *name, uint64_t factor, uint64_t otherwise)
{
    const json_t *given = json_object_get(schema, name);
    if (!json_is_integer(given))
        return otherwise;
    return json_integer_value(given) < 0 ? 0 : cel_cost_product(json_integer_value(given), factor);
}

static uint64_t longest_text(const json_t *texts)
{
    uint64_t longest = json_array_size(texts) ? 0 : CONTENT_MAX;
    for (size_t i = 0; i < json_array_size(texts); i++) {
        size_t len = json_string_length(json_array_get(texts, i));
        longest = len > longest ? len : longest;
    }
    return longest;
}

static const struct cel_type *string_type(struct cel_unit *unit, const json_t *schema)
{
    const char *format = json_str_or_empty(schema, "format");
    for (size_t i = 0; i < sizeof(times) / sizeof(*times); i++)
        if (!strcmp(format, times[i].format))
            return &times[i].type;
    bool bytes = !strcmp(format, "byte");
    uint64_t size_max = bytes ? bound(schema, "maxLength", 1, CONTENT_MAX)
                              : bound(schema, "maxLength", 4, longest_text(json_at(schema, "enum")));
    if (!bytes && size_max == CONTENT_MAX)
        return &any_string;
    struct cel_type *type = cel_type_new(unit, bytes ? CEL_BYTES : CEL_STRING, NULL, NULL);
    type->size_max = size_max;
    return type;
}

static const struct cel_type *part_type(struct cel_unit *unit, const json_t *schema, const char *whole,
                                        const char *part)
{
    mem_auto char *name =
        strlen(whole) + strlen(part) < NAME_MAX_LEN ? mem_printf("%s.%s", whole, part) : NULL;
    return cel_type_of_schema(unit, schema, name ? name : whole,
                              json_bool_at(schema, "x-kubernetes-embedded-resource"));
}

static const struct cel_type *list_type(struct cel_unit *unit, const json_t *schema, const char *name)
{
    const struct cel_type *item = part_type(unit, json_at(schema, "items"), name, "@idx");
    if (!item)
        return NULL;
    const char *merged_as = json_str_or_empty(schema, "x-kubernetes-list-type");
    struct cel_type *type = cel_type_new(unit, CEL_LIST, NULL, item);
    type->size_max = bound(schema, "maxItems", 1, CONTENT_MAX / (item->json_len_min + 1));
    type->unordered = !strcmp(merged_as, "set") || !strcmp(merged_as, "map");
    type->map_keys = json_at(schema, "x-kubernetes-list-map-keys");
    return type;
}

static const struct cel_type *map_type(struct cel_unit *unit, const json_t *schema, const char *name)
{
    const struct cel_type *item = part_type(unit, json_at(schema, "additionalProperties"), name, "@elem");
    if (!item)
        return NULL;
    struct cel_type *type = cel_type_new(unit, CEL_MAP, CEL_T(STRING), item);
    type->size_max = bound(schema, "maxProperties", 1, CONTENT_MAX / (item->json_len_min + 6));
    return type;
}

static void add_resource_fields(struct cel_unit *unit, struct cel_type *type, const json_t *properties)
{
    const json_t *of_metadata = json_at(properties, "metadata", "properties");
    if (json_at(properties, "apiVersion") && json_at(properties, "kind") && json_at(of_metadata, "name") &&
        json_at(of_metadata, "generateName"))
        return;
    mem_auto char *name = mem_printf("%s.metadata", type->name);
    struct cel_type *metadata = cel_type_new_object(unit, name, 2);
    cel_type_add_field(metadata, "name", &any_string);
    cel_type_add_field(metadata, "generateName", &any_string);
    cel_type_add_field(type, "apiVersion", &any_string);
    cel_type_add_field(type, "kind", &any_string);
    cel_type_add_field(type, "metadata", metadata);
}

static const struct cel_type *object_type(struct cel_unit *unit, const json_t *schema, const char *name,
                                          bool is_resource)
{
    const json_t *properties = json_at(schema, "properties"), *required = json_at(schema, "required");
    size_t count = 0;
    mem_auto const char **names = properties ? json_sorted_keys(properties, &count) : NULL;
    struct cel_type *type = cel_type_new_object(unit, name, count + (is_resource ? 3 : 0));
    for (size_t i = 0; i < count; i++) {
        const struct cel_type *field = part_type(unit, json_at(properties, names[i]), name, names[i]);
        if (field)
            cel_type_add_field(type, names[i], field);
    }
    if (is_resource)
        add_resource_fields(unit, type, properties);

    mem_auto bool *counted = mem_calloc(type->field_count + 1, sizeof(*counted));
    for (size_t i = 0; i < json_array_size(required); i++) {
        const char *needed = json_or_empty_(json_array_get(required, i));
        const struct cel_field *field = cel_type_field(type, needed, strlen(needed));
        if (!field || counted[field->number] || json_at(properties, needed, "default"))
            continue;
        counted[field->number] = true;
        type->json_len_min += strlen(needed) + strlen("\"\":,") + field->type->json_len_min;
    }
    return type;
}

const struct cel_type *cel_type_of_schema(struct cel_unit *unit, const json_t *schema, const char *name,
                                          bool is_resource)
{
    if (json_bool_at(schema, "x-kubernetes-int-or-string")) {
        struct cel_type *either = cel_type_new(unit, CEL_DYN, NULL, NULL);
        either->size_max = bound(schema, "maxLength", 4, CONTENT_MAX);
        either->json_len_min = 1;
        return either;
    }
    const char *type = json_str_or_empty(schema, "type");
    if (!strcmp(type, "object"))
        return json_is_object(json_at(schema, "additionalProperties"))
                   ? map_type(unit, schema, name)
                   : object_type(unit, schema, name, is_resource);
    if (!strcmp(type, "array"))
        return list_type(unit, schema, name);
    if (!strcmp(type, "string"))
        return string_type(unit, schema);
    if (!strcmp(type, "integer"))
        return CEL_T(INT);
    if (!strcmp(type, "number"))
        return CEL_T(DOUBLE);
    return !strcmp(type, "boolean") ? CEL_T(BOOL) : NULL;
}
