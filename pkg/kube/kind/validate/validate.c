/*
 * Validation of objects: metadata, the kind's own rules, immutable fields, and, from the schema, the values
 * of enumerated fields.
 */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/custom/custom.h"
#include "kind/validate/validate_pod_parts.h"

#include <string.h>

/* ---- By the schema ---- */

static void check_by_schema(struct field_errors *errors, const struct where *at,
                            const struct schema_message *message, const json_t *object);

static void check_field(struct field_errors *errors, const struct where *at, const struct schema_field *field,
                        const json_t *value)
{
    size_t i;
    const char *key;
    json_t *item;
    if (field->shape == SCHEMA_LIST) {
        json_array_foreach(value, i, item) if (field->type == SCHEMA_MESSAGE)
            check_by_schema(errors, AT_INDEX(at, i), field->message, item);
    } else if (field->shape == SCHEMA_MAP) {
        json_object_foreach((json_t *)value, key, item) if (field->type == SCHEMA_MESSAGE)
            check_by_schema(errors, AT_KEY(at, key), field->message, item);
    } else if (field->type == SCHEMA_MESSAGE) {
        check_by_schema(errors, at, field->message, value);
    } else if (field->enum_values && *json_or_empty_(value) &&
               !is_one_of(json_string_value(value), field->enum_values)) {
        error_not_supported(errors, at, json_string_value(value), field->enum_values);
    }
}

static void check_by_schema(struct field_errors *errors, const struct where *at,
                            const struct schema_message *message, const json_t *object)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)object, name, value)
    {
        const struct schema_member *member = schema_member_find(message, name, strlen(name));
        if (member && (member->field->type == SCHEMA_MESSAGE || member->field->enum_values))
            check_field(errors, AT(at, member->name), member->field, value);
    }
}

/* Whether field is path, or lies below it. */
static bool lies_in(const char *field, const char *path)
{
    size_t len = strlen(path);
    return len && !strncmp(field, path, len) && (!field[len] || strchr(".[", field[len]));
}

/* Drops what the schema found at, or in, a field that the kind's own rules had found something about before.
 */
static void drop_repeated(struct field_errors *errors, size_t from)
{
    size_t kept = from;
    for (size_t i = from; i < errors->count; i++) {
        bool said = false;
        for (size_t j = 0; j < from && !said; j++)
            said = lies_in(errors->items[i].field, errors->items[j].field);
        if (said) {
            free(errors->items[i].field);
            free(errors->items[i].message);
        } else {
            errors->items[kept++] = errors->items[i];
        }
    }
    errors->count = kept;
}

/* ---- What must not change ---- */

/* Whether the kind's own rules said that the value is invalid, in words of their own. */
static bool is_said(const struct field_errors *errors, const char *path)
{
    for (size_t i = 0; i < errors->count; i++)
        if (!strcmp(errors->items[i].field, path) && !strcmp(errors->items[i].reason, "FieldValueInvalid"))
            return true;
    return false;
}

/* path is "spec.selector" */
static void check_unchanged(struct field_errors *errors, const char *path, const json_t *object,
                            const json_t *old)
{
    mem_auto char *names = mem_strdup(path);
    struct where steps[8];
    const struct where *at = NULL;
    size_t depth = 0;
    char *save = NULL;
    for (char *name = strtok_r(names, ".", &save); name && depth < 8; name = strtok_r(NULL, ".", &save)) {
        steps[depth] = (struct where){at, name, 0, NULL};
        at = &steps[depth++];
        object = json_object_get(object, name);
        old = json_object_get(old, name);
    }
    if (!is_said(errors, path))
        check_immutable(errors, at, object, old, "field is immutable");
}

/* What a kind asks of objects that are stored as another one, beside what that one asks. */
static void validate_form(const struct schema_kind *kind, const json_t *object, const json_t *old,
                          struct field_errors *errors)
{
    const struct kind_rules *rules = kind_rules(kind);
    if (!old)
        check_name(errors, AT(AT(NULL, "metadata"), "name"), json_str_or_empty(object, "metadata", "name"),
                   rules->name);
    if (rules->validate)
        rules->validate(errors, object, old);
    for (const char *const *path = kind->immutable; old && path && *path; path++)
        check_unchanged(errors, *path, object, old);
}

void validate_object(const struct schema_kind *kind, const json_t *object, const json_t *old,
                     struct field_errors *errors)
{
    if (kind->stored) {
        validate_object(kind->stored, object, old, errors);
        validate_form(kind, object, old, errors);
        return;
    }
    const struct kind_rules *rules = kind_rules(kind);
    validate_texts(kind->virtual_ ? NULL : kind, object, old, errors);
    if (old)
        check_metadata_update(errors, object, old);
    else if (rules->name && !kind->virtual_)
        check_metadata(errors, kind, object, rules->name);
    if (!rules->any_finalizers && !kind->virtual_)
        check_finalizers_qualified(errors, object);
    if (kind->custom)
        custom_validate(errors, kind, object, old);
    if (rules->validate)
        rules->validate(errors, object, old);
    if (!kind->custom)
        check_pod_parts(errors, object, old);
    for (const char *const *path = kind->immutable; old && path && *path; path++)
        check_unchanged(errors, *path, object, old);
    if (rules->enumerates)
        return;
    size_t before = errors->count;
    /* A status is written by its own subresource. What that has let in must not keep a finalizer from being
     * removed. */
    json_auto_t *written = json_copy((json_t *)object);
    if (json_equal(json_at(object, "status"), json_at(old, "status")))
        json_object_del(written, "status");
    check_by_schema(errors, NULL, kind->message, written);
    drop_repeated(errors, before);
}

static void validate_scale(struct field_errors *errors, const json_t *scale)
{
    const struct where *spec = AT(NULL, "spec");
    check_not_negative(errors, AT(spec, "replicas"), json_at(scale, "spec", "replicas"));
}

void validate_subresource(const struct schema_kind *kind, const char *subresource, const json_t *object,
                          const json_t *old, struct field_errors *errors)
{
    const struct kind_rules *rules = kind_rules(kind);
    const struct kind_part *part = kind_part(kind, subresource);
    validate_texts(kind, object, old, errors);
    if (!strcmp(subresource, "scale")) {
        validate_scale(errors, object);
    } else if (old) {
        check_metadata_update(errors, object, old);
        if (kind->custom)
            custom_validate(errors, kind, object, old);
        if (!strcmp(subresource, "status") && rules->status)
            rules->status(errors, object, old);
        if (part && part->validate)
            part->validate(errors, object, old);
    }
}
