/* See field_place.h. */
#include "object/apply/field_place.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/custom/crd.h"

#include <string.h>

struct field_place field_place_of_node(const struct structural *node)
{
    struct field_place place = {.shape = FIELD_LEAF, .node = node};
    if (node->type == STRUCTURAL_ARRAY && node->list_type != SCHEMA_LIST_ATOMIC)
        place.shape = node->list_type == SCHEMA_LIST_MAP ? FIELD_LIST_BY_KEY : FIELD_LIST_BY_VALUE;
    else if ((node->type == STRUCTURAL_OBJECT || node->type == STRUCTURAL_ANY) && !node->atomic)
        place.shape = node->additional && !node->properties.count ? FIELD_MAP : FIELD_STRUCT;
    return place;
}

struct field_place field_place_for(struct field_place place, const json_t *value)
{
    if (!place.node || !value || (json_is_null(value) && !place.node->nullable))
        return place;
    if (field_place_is_list(place) ? !json_is_array(value) : !json_is_object(value))
        place.shape = FIELD_LEAF;
    return place;
}

struct field_place field_place_of_message(const struct schema_message *message)
{
    if (message && message->custom)
        return field_place_of_node(crd_schema(message->custom));
    return (struct field_place){.shape = message && !message->atomic ? FIELD_STRUCT : FIELD_LEAF,
                                .message = message};
}

struct field_place field_place_of(const struct schema_field *field)
{
    struct field_place place = {.shape = FIELD_LEAF, .message = field->message, .field = field};
    if (field->atomic)
        return place;
    if (field->shape == SCHEMA_MAP) {
        place.shape = FIELD_MAP;
    } else if (field->shape == SCHEMA_LIST) {
        if (field->list_type == SCHEMA_LIST_MAP && field->map_keys && field->message)
            place.shape = FIELD_LIST_BY_KEY;
        else if (field->list_type == SCHEMA_LIST_SET)
            place.shape = FIELD_LIST_BY_VALUE;
    } else if (field->type == SCHEMA_MESSAGE) {
        place.shape = FIELD_STRUCT; /* the field says whether it is atomic, and may differ from its type */
    }
    return place;
}

static struct field_place node_member(const struct structural *node, const char *name)
{
    if (node->resource && !strcmp(name, "metadata"))
        return field_place_of_message(structural_metadata());
    const struct structural *member = structural_member(node, name);
    return field_place_of_node(member ? member : &structural_any);
}

bool field_place_declares(struct field_place place, const char *name)
{
    if (place.shape != FIELD_STRUCT)
        return false;
    if (place.node)
        return structural_property(place.node, name) || structural_is_meta(place.node, name);
    return schema_field_by_name(place.message, name);
}

const char *const *field_place_keys(struct field_place place)
{
    return place.node ? place.node->map_keys : place.field->map_keys;
}

bool field_place_member(struct field_place place, const char *name, struct field_place *out)
{
    if (place.node) {
        *out = node_member(place.node, name);
        return true;
    }
    if (place.shape == FIELD_MAP) {
        *out = place.message && place.field->type == SCHEMA_MESSAGE
                   ? field_place_of_message(place.message)
                   : (struct field_place){.shape = FIELD_LEAF};
        return true;
    }
    const struct schema_field *field = schema_field_by_name(place.message, name);
    if (field)
        *out = field_place_of(field);
    return field;
}

struct field_place field_place_item(struct field_place place)
{
    if (place.shape == FIELD_LIST_BY_KEY && place.node)
        return field_place_of_node(place.node->items);
    return place.shape == FIELD_LIST_BY_KEY ? field_place_of_message(place.message)
                                            : (struct field_place){.shape = FIELD_LEAF};
}

bool field_place_is_map(struct field_place place)
{
    return place.shape == FIELD_STRUCT || place.shape == FIELD_MAP;
}

bool field_place_is_list(struct field_place place)
{
    return place.shape == FIELD_LIST_BY_KEY || place.shape == FIELD_LIST_BY_VALUE;
}

bool field_value_has_parts(const json_t *value)
{
    return json_object_size(value) || json_array_size(value);
}

static void append_json(struct buf *out, const json_t *value)
{
    const char *text = json_string_value(value);
    if (text && !strpbrk(text, "\"\\") && strlen(text) == json_string_length(value)) {
        buf_putc(out, '"');
        buf_puts(out, text);
        buf_putc(out, '"');
    } else if (json_is_object(value) || json_is_array(value)) {
        mem_auto char *sorted = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
        buf_puts(out, sorted);
    } else {
        json_dump_buf(out, value);
    }
}

static void append_key(struct buf *out, const char *name, const json_t *value)
{
    buf_puts(out, out->data[out->len - 1] == '{' ? "\"" : ",\"");
    buf_puts(out, name);
    buf_puts(out, "\":");
    append_json(out, value);
}

/* The names of a list's key fields, sorted; there are few. */
static size_t sorted_keys(struct field_place place, const char **names, size_t max)
{
    size_t count = 0;
    for (const char *const *key = field_place_keys(place); *key && count < max; key++) {
        size_t at = count++;
        for (; at && strcmp(names[at - 1], *key) > 0; at--)
            names[at] = names[at - 1];
        names[at] = *key;
    }
    return count;
}

/* What a key field is that was not sent: its default, or the zero value of a field that is always there. */
static json_t *key_default(struct field_place place, const char *name)
{
    if (place.node) {
        const struct structural *key = structural_property(place.node->items, name);
        return key ? json_deep_copy(key->default_value) : NULL;
    }
    const struct schema_field *field = schema_field_by_name(place.message, name);
    if (!field)
        return NULL;
    if (field->default_json)
        return json_parse(field->default_json, strlen(field->default_json), NULL);
    if (field->omit_empty || field->pointer)
        return NULL;
    return field->type == SCHEMA_STRING ? json_string("") : json_integer(0);
}

bool field_place_element(struct field_place place, const json_t *item, struct buf *out)
{
    buf_clear(out);
    if (place.shape == FIELD_LIST_BY_VALUE) {
        if (!item || json_is_null(item) || (!place.node && (json_is_object(item) || json_is_array(item))))
            return false;
        buf_puts(out, "v:");
        append_json(out, item);
        return true;
    }
    if (!json_is_object(item))
        return false;
    const char *names[8];
    size_t count = sorted_keys(place, names, 8);
    buf_puts(out, "k:{");
    for (size_t i = 0; i < count; i++) {
        const json_t *value = json_object_get(item, names[i]);
        json_auto_t *fallback = value ? NULL : key_default(place, names[i]);
        if (value || fallback)
            append_key(out, names[i], value ? value : fallback);
    }
    bool any = out->len > 3;
    buf_putc(out, '}');
    return any;
}

struct field_path field_path_member(const struct field_path *parent, struct buf *element, const char *name)
{
    buf_clear(element);
    buf_puts(element, "f:");
    buf_puts(element, name);
    return (struct field_path){parent, buf_str(element), (uint32_t)element->len};
}

struct field_path field_path_item(const struct field_path *parent, const struct buf *element)
{
    return (struct field_path){parent, buf_str(element), (uint32_t)element->len};
}
