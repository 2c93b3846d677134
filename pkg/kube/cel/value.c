/* List and map values, either built by an expression or backed by JSON, which is read in place. */
#include "cel/value_internal.h"

#include "codec/json.h"

#include <assert.h>

struct cel_value cel__str(const char *text)
{
    return cel__string(text, strlen(text));
}

struct cel_value cel__some(struct cel_run *run, struct cel_value value)
{
    if (value.kind == CEL_ERROR)
        return value;
    return CEL__VALUE(CEL_OPTIONAL, .inner = cel__dup(run, &value, sizeof(value)));
}

bool cel__is(struct cel_value string, const char *text)
{
    return string.len == strlen(text) && !memcmp(string.text, text, string.len);
}

uint64_t cel__size(struct cel_run *run, struct cel_value value)
{
    for (; value.kind == CEL_OPTIONAL && value.inner; value = *value.inner)
        cel__spend(run, 1);
    if (value.kind == CEL_STRING) {
        uint64_t count = 0;
        cel__spend(run, value.len / 16);
        for (size_t i = 0; i < value.len; i++)
            count += (value.text[i] & 0xc0) != 0x80;
        return count;
    }
    bool sized = value.kind == CEL_BYTES || value.kind == CEL_LIST || value.kind == CEL_MAP ||
                 value.kind == CEL_IP || value.kind == CEL_CIDR;
    return sized ? value.len : 1;
}

static struct cel_value as_it_stands(const json_t *json)
{
    switch (json ? json_typeof(json) : JSON_NULL) {
    case JSON_OBJECT:
        return CEL__VALUE(CEL_MAP, .in_json = true, .len = json_object_size(json), .json = json);
    case JSON_ARRAY:
        return CEL__VALUE(CEL_LIST, .in_json = true, .len = json_array_size(json), .json = json);
    case JSON_STRING:
        return cel__string(json_string_value(json), json_string_length(json));
    case JSON_INTEGER:
        return cel__int(json_integer_value(json));
    case JSON_REAL:
        return cel__double(json_real_value(json));
    case JSON_NULL:
        return CEL__VALUE(CEL_NULL);
    default:
        return cel__bool(json_is_true(json));
    }
}

struct cel_value cel_from_json(struct cel_run *run, const json_t *json, const struct cel_type *type)
{
    struct cel_value value = as_it_stands(json);
    if (!type || type->kind == CEL_DYN || value.kind == CEL_NULL)
        return value;
    enum cel_kind kind = type->kind == CEL_OBJECT ? CEL_MAP : type->kind;
    value.type = type;
    if (value.kind == kind)
        return value;
    if (value.kind == CEL_INT && kind == CEL_DOUBLE)
        return cel__double(value.integer);
    if (value.kind == CEL_STRING && (kind == CEL_BYTES || kind == CEL_DURATION || kind == CEL_TIMESTAMP))
        return cel__from_format(run, value, kind);
    return cel_error(run, "invalid data, expected %s, got %s", cel__kind_name(kind), json_kind_name(json));
}

struct cel_value cel__container(struct cel_run *run, enum cel_kind kind, size_t room)
{
    room *= kind == CEL_MAP ? 2 : 1;
    struct cel__items *items = cel__alloc(run, sizeof(*items) + room * sizeof(*items->at));
    items->room = room;
    return CEL__VALUE(kind, .items = items);
}

/* Makes a container one item or entry longer, and returns the place of that. */
static struct cel_value *grow(struct cel_run *run, struct cel_value *container, size_t width)
{
    assert(!container->in_json);
    size_t used = container->len * width;
    struct cel__items *items = container->items;
    if (items->used != used || items->room == used) {
        items = cel__container(run, container->kind, 2 * container->len + 2).items;
        memcpy(items->at, container->items->at, used * sizeof(*items->at));
        container->items = items;
    }
    items->used = used + width;
    container->len++;
    return &items->at[used];
}

void cel__append(struct cel_run *run, struct cel_value *list, struct cel_value item)
{
    *grow(run, list, 1) = item;
}

void cel__insert(struct cel_run *run, struct cel_value *map, struct cel_value key, struct cel_value value)
{
    struct cel_value *entry = grow(run, map, 2);
    entry[0] = key;
    entry[1] = value;
}

struct cel_value cel__item(struct cel_run *run, struct cel_value list, size_t index)
{
    assert(list.kind == CEL_LIST && index < list.len);
    cel__spend(run, 1);
    if (!list.in_json)
        return list.items->at[index];
    return cel_from_json(run, json_array_get(list.json, index), list.type ? list.type->item : NULL);
}

struct cel_value *cel__entry(struct cel_run *run, struct cel_value map, struct cel_value key)
{
    for (size_t i = 0; i < map.len; i++)
        if (cel__equal(run, map.items->at[2 * i], key))
            return &map.items->at[2 * i + 1];
    return NULL;
}

/* An object has only the fields of its type, and not those that are null. */
static bool find_field(struct cel_run *run, struct cel_value *out, struct cel_value object,
                       struct cel_value name)
{
    if (object.in_json)
        name = cel__unescape(run, name);
    const struct cel_field *field = cel_type_field(object.type, name.text, name.len);
    if (!field)
        return false;
    if (!object.in_json) {
        *out = object.lazy->get(object.lazy, run, field);
        return true;
    }
    *out = cel_from_json(run, json_object_getn(object.json, name.text, name.len), field->type);
    return out->kind != CEL_NULL;
}

bool cel__find(struct cel_run *run, struct cel_value *out, struct cel_value map, struct cel_value key)
{
    if (map.kind == CEL_MAP && !map.in_json) {
        const struct cel_value *entry = cel__entry(run, map, key);
        if (entry)
            *out = *entry;
        return entry;
    }
    if (key.kind != CEL_STRING) {
        *out = CEL__NO_OVERLOAD;
        return map.type;
    }
    cel__spend(run, key.len / 16);
    if (map.type && map.type->kind == CEL_OBJECT)
        return find_field(run, out, map, key);
    const json_t *member = json_object_getn(map.json, key.text, key.len);
    *out = cel_from_json(run, member, map.type ? map.type->item : NULL);
    return member;
}

const struct cel_type *cel__member_type(const struct cel_type *type, struct cel_value name)
{
    if (!type || type->kind != CEL_OBJECT)
        return type ? type->item : NULL;
    if (type->has_any_field)
        return CEL_T(DYN);
    const struct cel_field *field = cel_type_field(type, name.text, name.len);
    return field ? field->type : NULL;
}

bool cel__next(struct cel_run *run, struct cel__cursor *at)
{
    if (at->count == at->of.len)
        return false;
    size_t index = at->count++;
    if (at->of.kind == CEL_LIST) {
        at->key = cel__int(index);
        at->value = cel__item(run, at->of, index);
    } else if (at->of.in_json) {
        json_t *object = (json_t *)at->of.json;
        at->member = index ? json_object_iter_next(object, at->member) : json_object_iter(object);
        at->key = cel__string(json_object_iter_key(at->member), json_object_iter_key_len(at->member));
        at->value =
            cel_from_json(run, json_object_iter_value(at->member), cel__member_type(at->of.type, at->key));
    } else {
        at->key = at->of.items->at[2 * index];
        at->value = at->of.items->at[2 * index + 1];
    }
    return true;
}
