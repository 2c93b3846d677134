/* See field_check.h. The error messages follow the behaviour of structured-merge-diff's typed package. */
#include "object/apply/field_check.h"

#include "base/buf.h"
#include "codec/json.h"
#include "object/apply/field_place.h"
#include "object/custom/crd.h"
#include "object/go_value.h"
#include "object/quote.h"

#include <stdarg.h>

struct checking {
    struct buf path;
    struct buf faults; /* a line each */
    size_t count;
    bool lenient;
    bool open; /* within a part of a custom object that takes members that are not declared */
};

static void fault(struct checking *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void fault(struct checking *c, const char *format, ...)
{
    char text[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    buf_printf(&c->faults, "%s%s%s%s", c->count++ ? "\n  " : "", buf_str(&c->path), c->path.len ? ": " : "",
               text);
}

static void leave(struct checking *c, size_t len)
{
    c->path.len = len;
    if (c->path.data)
        c->path.data[len] = '\0';
}

/* "&{5}": upstream prints the wrapper of the value. */
static void fault_kind(struct checking *c, const char *expected, const json_t *value)
{
    struct buf text buf_auto = BUF_INIT;
    go_value_append(&text, value);
    fault(c, "expected %s, got &{%s}", expected, buf_str(&text));
}

static const char *go_type(const json_t *value)
{
    return json_is_string(value)    ? "string"
           : json_is_boolean(value) ? "bool"
           : json_is_array(value)   ? "[]interface {}"
                                    : "map[string]interface {}";
}

/* Times, quantities and the like decode themselves, and say then what they do not accept. */
static void check_scalar(struct checking *c, enum schema_type type, const json_t *value)
{
    if (type == SCHEMA_INT32 || type == SCHEMA_INT64 || type == SCHEMA_DOUBLE) {
        if (!json_is_number(value))
            fault(c, "expected numeric (int or float), got %s", go_type(value));
    } else if (type == SCHEMA_BOOL) {
        if (!json_is_boolean(value))
            fault_kind(c, "boolean", value);
    } else if ((type == SCHEMA_STRING || type == SCHEMA_BYTES) && !json_is_string(value)) {
        struct buf text buf_auto = BUF_INIT;
        go_value_append_syntax(&text, value);
        fault(c, "expected string, got &value.valueUnstructured{Value:%s}", buf_str(&text));
    }
}

static void check_field(struct checking *c, const struct schema_field *field, const json_t *value);
static void check_node(struct checking *c, const struct structural *node, const json_t *value);

static void check_message(struct checking *c, const struct schema_message *message, const json_t *value)
{
    size_t len = c->path.len;
    const char *name;
    json_t *member;
    if (!json_is_object(value)) {
        fault_kind(c, "map", value);
        return;
    }
    json_object_foreach((json_t *)value, name, member)
    {
        const struct schema_field *field = schema_field_by_name(message, name);
        buf_printf(&c->path, ".%s", name);
        if (!field)
            fault(c, "field not declared in schema");
        else
            check_field(c, field, member);
        leave(c, len);
        if (!field)
            return;
    }
}

/* One value of a field's type: the field's own, or one of its list or map. */
static void check_value(struct checking *c, const struct schema_field *field, const json_t *value)
{
    if (json_is_null(value))
        return;
    if (field->type == SCHEMA_MESSAGE)
        check_message(c, field->message, value);
    else
        check_scalar(c, field->type, value);
}

static void check_map(struct checking *c, const struct schema_field *field, const json_t *value)
{
    size_t len = c->path.len;
    const char *name;
    json_t *member;
    if (!json_is_object(value))
        fault_kind(c, "map", value);
    json_object_foreach((json_t *)value, name, member)
    {
        buf_printf(&c->path, ".%s", name);
        check_value(c, field, member);
        leave(c, len);
    }
}

/* ---- Lists ---- */

/* Why an element of a list that merges has no identity. */
static void fault_identity(struct checking *c, struct field_place place, size_t index, const json_t *item)
{
    if (place.shape == FIELD_LIST_BY_VALUE) {
        fault(c, "element %zu: associative list without keys has an element that's %s", index,
              json_is_null(item) ? "an explicit null" : "a map type");
    } else if (!json_is_object(item)) {
        fault(c, "element %zu: associative list with keys may not have %s", index,
              json_is_null(item) ? "a null element" : "non-map elements");
    } else {
        struct buf keys buf_auto = BUF_INIT;
        for (const char *const *key = field_place_keys(place); *key; key++) {
            buf_puts(&keys, keys.len ? " " : "");
            quote_append(&keys, *key);
        }
        fault(c,
              "element %zu: associative list with keys has an element that omits all key fields [%s] (and "
              "doesn't have default values for any key fields)",
              index, buf_str(&keys));
    }
}

static void append_path(void *out, const char *path)
{
    buf_puts(out, path);
}

/* `[name="c"]` for the path element of a list's item. */
static void append_element(struct buf *out, const struct buf *element)
{
    struct field_arena arena field_arena_auto = {.chunks = NULL};
    struct field_set *set = field_set_new(&arena);
    struct field_path path = field_path_item(NULL, element);
    field_set_insert(&arena, set, &path);
    field_set_each_path(set, append_path, out);
}

static void check_list(struct checking *c, struct field_place place, const json_t *value)
{
    struct buf element buf_auto = BUF_INIT;
    json_auto_t *seen = json_object();
    size_t len = c->path.len;
    size_t i;
    json_t *item;
    if (!json_is_array(value))
        fault_kind(c, "list", value);
    json_array_foreach(value, i, item)
    {
        struct buf readable buf_auto = BUF_INIT;
        if (!field_place_is_list(place) || c->lenient) {
            buf_printf(&readable, "[%zu]", i);
        } else if (field_place_element(place, item, &element)) {
            append_element(&readable, &element);
            if (json_object_get(seen, buf_str(&element)))
                fault(c, "duplicate entries for key %s", buf_str(&readable));
            json_object_set_new_nocheck(seen, buf_str(&element), json_true());
        } else {
            fault_identity(c, place, i, item);
            return;
        }
        buf_puts(&c->path, buf_str(&readable));
        if (place.node)
            check_node(c, place.node->items, item);
        else
            check_value(c, place.field, item);
        leave(c, len);
    }
}

static void check_field(struct checking *c, const struct schema_field *field, const json_t *value)
{
    if (json_is_null(value))
        return;
    if (field->shape == SCHEMA_LIST)
        check_list(c, field_place_of(field), value);
    else if (field->shape == SCHEMA_MAP)
        check_map(c, field, value);
    else
        check_value(c, field, value);
}

/* ---- Custom objects ---- */

static void check_members(struct checking *c, const struct structural *node, const json_t *value)
{
    size_t len = c->path.len;
    bool takes_any = c->open || (!node->properties.count && !node->resource);
    const char *name;
    json_t *member;
    json_object_foreach((json_t *)value, name, member)
    {
        const struct structural *inner = structural_member(node, name);
        bool known = inner || takes_any || structural_is_meta(node, name);
        buf_printf(&c->path, ".%s", name);
        if (!known)
            fault(c, "field not declared in schema");
        else if (node->resource && !strcmp(name, "metadata") && !json_is_null(member))
            check_message(c, structural_metadata(), member);
        else
            check_node(c, inner, member);
        leave(c, len);
        if (!known)
            return;
    }
}

static void check_node(struct checking *c, const struct structural *node, const json_t *value)
{
    if (!node || json_is_null(value))
        return;
    bool was_open = c->open;
    c->open |= node->preserves;
    if (node->type == STRUCTURAL_ARRAY)
        check_list(c, field_place_of_node(node), value);
    else if (node->type == STRUCTURAL_STRING)
        check_scalar(c, SCHEMA_STRING, value);
    else if (node->type == STRUCTURAL_BOOLEAN)
        check_scalar(c, SCHEMA_BOOL, value);
    else if (node->type == STRUCTURAL_INTEGER || node->type == STRUCTURAL_NUMBER)
        check_scalar(c, SCHEMA_DOUBLE, value);
    else if (node->type == STRUCTURAL_OBJECT && !json_is_object(value))
        fault_kind(c, "map", value);
    else
        check_members(c, node, value);
    c->open = was_open;
}

static int check(const struct schema_message *message, const json_t *config, bool lenient, struct err *err)
{
    struct checking c = {.path = BUF_INIT, .faults = BUF_INIT, .lenient = lenient};
    if (message->custom)
        check_node(&c, crd_schema(message->custom), config);
    else
        check_message(&c, message, config);
    int rc = 0;
    if (c.count)
        rc = err_set(err, ERR_UNCLASSIFIED, "%s%s", c.count > 1 ? "errors:\n  " : "", buf_str(&c.faults));
    buf_free(&c.path);
    buf_free(&c.faults);
    return rc;
}

int field_check(const struct schema_message *message, const json_t *config, struct err *err)
{
    return check(message, config, false, err);
}

int field_check_leniently(const struct schema_message *message, const json_t *config, struct err *err)
{
    return check(message, config, true, err);
}
