/* Validates a schema's list and map types, which determine field ownership. See crd_schema.h. */
#include "kind/custom/crd_schema.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define KEYS_MAX 8 /* as many as the owners of fields tell items apart by */

void crd_schema__expect(struct field_errors *errors, const struct where *at, const json_t *schema,
                        const char *keyword, const char *text, const char *detail)
{
    const char *found = text_at(schema, keyword);
    if (!*found)
        error_required(errors, AT(at, keyword), detail);
    else if (strcmp(found, text) != 0)
        error_invalid_text(errors, AT(at, keyword), found, detail);
}

static bool has_among_first(const json_t *list, size_t count, const json_t *value)
{
    for (size_t i = 0; i < count; i++)
        if (json_equal(json_array_get(list, i), value))
            return true;
    return false;
}

/* at is the key's schema. */
static void check_key(struct field_errors *errors, const struct where *at, const json_t *key, bool required)
{
    const char *type = text_at(key, "type");
    if (!strcmp(type, "array") || !strcmp(type, "object"))
        error_invalid_text(errors, AT(at, "type"), type,
                           "must be a scalar type if parent array's " X_LIST_TYPE " is map");
    if (!required && !json_object_get(key, "default"))
        error_required(errors, AT(at, "default"),
                       "this property is in " X_LIST_KEYS
                       ", so it must have a default or be a required property");
    if (json_bool_at(key, "nullable"))
        error_forbidden(errors, AT(at, "nullable"),
                        "this property is in " X_LIST_KEYS ", so it cannot be nullable");
}

static void check_keyed(struct field_errors *errors, const struct where *at, const json_t *items,
                        const json_t *keys)
{
    const json_t *required = json_object_get(items, "required");
    size_t count = json_array_size(keys);
    if (!count)
        error_required(errors, AT(at, X_LIST_KEYS), "must not be empty if " X_LIST_TYPE " is map");
    if (count > KEYS_MAX)
        error_too_many(errors, AT(at, X_LIST_KEYS), count, KEYS_MAX);
    if (strcmp(text_at(items, "type"), "object") != 0) {
        error_invalid_text(errors, AT(at, "items.type"), text_at(items, "type"),
                           "must be object if parent array's " X_LIST_TYPE " is map");
        return;
    }
    for (size_t i = 0; i < count && i < KEYS_MAX; i++) {
        const json_t *name = json_array_get(keys, i),
                     *key = json_at(items, "properties", json_or_empty_(name));
        if (key)
            check_key(errors, AT_PROPERTY(AT(at, "items"), json_or_empty_(name)), key,
                      has_among_first(required, json_array_size(required), name));
        else
            error_invalid(errors, AT(at, X_LIST_KEYS), keys, "entries must all be names of item properties");
        if (has_among_first(keys, i, name))
            error_invalid(errors, AT(at, X_LIST_KEYS), keys, "must not contain duplicate entries");
    }
}

/* at is the items' schema. */
static void check_set(struct field_errors *errors, const struct where *at, const json_t *items)
{
    bool objects = !strcmp(text_at(items, "type"), "object");
    const char *keyword = objects ? X_MAP_TYPE : X_LIST_TYPE;
    const json_t *type = json_object_get(items, keyword);
    if ((objects || type) && strcmp(json_or_empty_(type), "atomic") != 0)
        error_invalid(errors, AT(at, keyword), type,
                      "must be atomic as item of a list with " X_LIST_TYPE "=set");
}

void crd_schema__check_collection(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    static const char *const map_types[] = {"atomic", "granular", NULL};
    static const char *const list_types[] = {"atomic", "set", "map", NULL};
    const char *map_type = json_str(schema, X_MAP_TYPE), *list_type = json_str(schema, X_LIST_TYPE);
    const json_t *items = json_object_get(schema, "items"), *keys = json_object_get(schema, X_LIST_KEYS);
    if (map_type) {
        crd_schema__expect(errors, at, schema, "type", "object",
                           "must be object if " X_MAP_TYPE " is specified");
        check_enum(errors, AT(at, X_MAP_TYPE), map_type, map_types);
    }
    if (keys)
        crd_schema__expect(errors, at, schema, X_LIST_TYPE, "map",
                           "must be map if " X_LIST_KEYS " is non-empty");
    if (!list_type)
        return;
    crd_schema__expect(errors, at, schema, "type", "array", "must be array if " X_LIST_TYPE " is specified");
    check_enum(errors, AT(at, X_LIST_TYPE), list_type, list_types);
    if (!strcmp(list_type, "map"))
        check_keyed(errors, at, items, keys);
    if (!strcmp(list_type, "set"))
        check_set(errors, AT(at, "items"), items);
    if (strcmp(list_type, "atomic") != 0 && json_bool_at(items, "nullable")) {
        mem_auto char *detail = mem_printf("cannot be nullable when " X_LIST_TYPE " is %s", list_type);
        error_forbidden(errors, AT(at, "items.nullable"), detail);
    }
}
