/* See form.h. The rules of the kind define which fields move to another path. */
#include "kind/form.h"

#include "codec/json.h"
#include "kind/kind.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <string.h>

#define API_VERSION_MAX 256

static void set_type(json_t *object, const struct schema_kind *kind)
{
    char api_version[API_VERSION_MAX];
    registry_api_version(api_version, sizeof(api_version), kind);
    json_set_str(object, "kind", kind->kind);
    json_set_str(object, "apiVersion", api_version);
}

static bool is_of(const json_t *object, const struct schema_kind *kind)
{
    char api_version[API_VERSION_MAX];
    registry_api_version(api_version, sizeof(api_version), kind);
    return !strcmp(json_str_or_empty(object, "kind"), kind->kind) &&
           !strcmp(json_str_or_empty(object, "apiVersion"), api_version);
}

/* Leaves out and adds zero values as the kind shows them. What was stored before its schema was as strict
 * stays as it is. */
static void complete(const struct schema_kind *kind, json_t **object)
{
    json_t *whole = NULL;
    if (decode_json(kind->message, *object, &whole, NULL, NULL))
        return;
    json_decref(*object);
    *object = whole;
}

void form_store_part(const struct schema_kind *kind, json_t **part)
{
    if (!kind->stored)
        return;
    json_t *stored = json_copy(*part);
    if (kind_rules(kind)->store)
        kind_rules(kind)->store(stored);
    set_type(stored, kind->stored);
    json_decref(*part);
    *part = stored;
}

void form_store(const struct schema_kind *kind, json_t **object)
{
    if (!kind->stored)
        return;
    form_store_part(kind, object);
    complete(kind->stored, object);
}

json_t *form_show(const struct schema_kind *kind, json_t *object)
{
    if (!kind->stored || !is_of(object, kind->stored))
        return json_incref(object);
    json_t *shown = json_copy(object);
    if (kind_rules(kind)->show)
        kind_rules(kind)->show(shown);
    set_type(shown, kind);
    complete(kind, &shown);
    return shown;
}
