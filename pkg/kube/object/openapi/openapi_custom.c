/* Schemas of custom resources for OpenAPI: what their definitions say, and what every object has. See
 * openapi_internal.h. */
#include "object/openapi/openapi_internal.h"

#include "codec/json.h"
#include "object/custom/crd.h"
#include "object/registry.h"

#include <string.h>

#define META "io.k8s.apimachinery.pkg.apis.meta.v1."

/* apiVersion, kind and metadata, as a message has them. */
static void put_meta(json_t *schema, const char *like, enum openapi__dialect dialect)
{
    json_auto_t *model = openapi__message(registry_message(like), dialect);
    json_object_update(json_object_ensure(schema, "properties"), json_object_get(model, "properties"));
}

/* Version 2 has neither alternatives nor null, and clients that validate by it refuse members that it does
 * not name. So it says nothing where it cannot say all. */
static void narrow_to_v2(json_t *schema)
{
    static const char *const unknown[] = {"allOf", "anyOf", "oneOf", "not", "nullable"};
    json_t *required = json_object_get(schema, "required");
    bool open = json_bool_at(schema, "nullable") || json_bool_at(schema, X_PRESERVE);
    for (size_t i = json_array_size(required); i-- > 0;)
        if (json_bool_at(schema, "properties", json_or_empty_(json_array_get(required, i)), "nullable") ||
            json_bool_at(schema, "additionalProperties", "nullable"))
            json_array_remove(required, i);
    if (!json_array_size(required))
        json_object_del(schema, "required");
    for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]); i++)
        json_object_del(schema, unknown[i]);
    if (!open)
        return;
    json_object_del(schema, "type");
    json_object_del(schema, "items");
    json_object_del(schema, "properties");
}

static void publish(json_t *schema, bool root, enum openapi__dialect dialect)
{
    const char *name;
    json_t *property;
    if (!json_is_object(schema))
        return;
    if (dialect == OPENAPI__V2)
        narrow_to_v2(schema);
    else if (json_bool_at(schema, X_INT_OR_STRING) && !json_object_get(schema, "anyOf"))
        json_object_set_new(schema, "anyOf", json_pack("[{s:s},{s:s}]", "type", "integer", "type", "string"));
    json_object_foreach(json_object_get(schema, "properties"), name, property)
        publish(property, false, dialect);
    publish(json_object_get(schema, "items"), false, dialect);
    publish(json_object_get(schema, "additionalProperties"), false, dialect);
    if ((root || json_bool_at(schema, X_EMBEDDED)) &&
        (dialect == OPENAPI__V3 || json_object_get(schema, "type")))
        put_meta(schema, META "PartialObjectMetadata", dialect);
}

static void put_kind(json_t *schema, const struct schema_message *message)
{
    json_set_str(schema, "type", "object");
    json_object_set_new(schema, "x-kubernetes-group-version-kind",
                        json_pack("[o]", openapi__gvk(message->group, message->version, message->kind)));
}

static json_t *object_schema(const struct schema_kind *kind, enum openapi__dialect dialect)
{
    json_t *schema = crd_source(kind->custom);
    if (dialect == OPENAPI__V2 && json_bool_at(schema, X_PRESERVE))
        json_object_clear(schema);
    publish(schema, true, dialect);
    put_kind(schema, kind->message);
    for (const char *const *field = kind->field_selectors; field && *field; field++)
        json_array_append_new(json_array_ensure(schema, "x-kubernetes-selectable-fields"),
                              json_pack("{s:s}", "fieldPath", *field));
    return schema;
}

static json_t *list_schema(const struct schema_kind *kind, enum openapi__dialect dialect)
{
    json_t *schema =
        json_pack("{s:s++,s:[s]}", "description", "A list of ", kind->plural, ".", "required", "items");
    put_meta(schema, META "PartialObjectMetadataList", dialect);
    json_object_set_new(
        json_object_get(schema, "properties"), "items",
        json_pack("{s:s,s:o}", "type", "array", "items", openapi__ref(kind->message->name, dialect)));
    put_kind(schema, kind->list_message);
    return schema;
}

void openapi__custom(const struct kind_set *kinds, const struct schema_kind *kind,
                     enum openapi__dialect dialect, openapi__path_visitor *visit, void *arg)
{
    /* A group may be named so that its types are called like the program's own, which go first. */
    if (!kind->custom || kind_set_message(kinds, kind->message->name) ||
        kind_set_message(kinds, kind->list_message->name))
        return;
    json_auto_t *object = object_schema(kind, dialect), *list = list_schema(kind, dialect);
    visit(arg, kind->message->name, object);
    visit(arg, kind->list_message->name, list);
}
