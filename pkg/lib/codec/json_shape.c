/* See json_shape.h. */
#include "codec/json_shape.h"

#include "base/ip.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>

#define DIGITS "0123456789"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS ".-"
#define TIME_MAX 40 /* the fraction of a second could have any length */

size_t json_compact_length(const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    if (value)
        json_dump_buf(&text, value);
    return text.len;
}

bool json_is_compact_text_of(const char *text, const json_t *value)
{
    json_auto_t *parsed = json_parse_without_nul(text, strlen(text), NULL);
    return json_equal(parsed, value) && strlen(text) <= json_compact_length(value);
}

static bool has_control_character(const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        if (*at < ' ' || *at == 0x7f)
            return true;
    return false;
}

static bool text_fits(const char *text, const struct json_shape *shape)
{
    size_t len = strlen(text), max = (size_t)shape->max;
    switch (shape->type) {
    case JSON_SHAPE_NAME:
        return len <= max && strspn(text, NAME_CHARACTERS) == len;
    case JSON_SHAPE_HEX:
        return len == max && strspn(text, DIGITS "abcdef") == len;
    case JSON_SHAPE_TEXT:
    case JSON_SHAPE_PATH:
        return len <= max && !has_control_character(text) && (shape->type == JSON_SHAPE_TEXT || *text == '/');
    case JSON_SHAPE_TIME:
        return len <= TIME_MAX && timefmt_parse(text, &(int64_t){0});
    case JSON_SHAPE_IP:
        return !len || (len < IP_TEXT_MAX && ip_parse(&(struct ip){0}, text));
    default:
        return false;
    }
}

/* Without regard to what is inside. */
static bool fits(const json_t *value, const json_t *before, const struct json_shape *shape)
{
    size_t max = (size_t)shape->max, members = json_object_size(value);
    switch (shape->type) {
    case JSON_SHAPE_BOOL:
        return json_is_boolean(value);
    case JSON_SHAPE_COUNT:
        return json_is_integer(value) && json_integer_value(value) >= 0 &&
               json_integer_value(value) <= shape->max;
    case JSON_SHAPE_OBJECT:
        return json_is_object(value);
    case JSON_SHAPE_MAP:
        return json_is_object(value) && (members <= max || members <= json_object_size(before));
    case JSON_SHAPE_LIST:
        return json_is_array(value) && json_array_size(value) <= max;
    case JSON_SHAPE_OPAQUE:
        return json_is_object(value) && json_compact_length(value) <= max;
    default:
        return json_is_string(value) && !json_has_nul(value) && text_fits(json_string_value(value), shape);
    }
}

/* NULL: there may be no such member. */
static const struct json_shape *shape_of_member(const struct json_shape *shape, const char *name)
{
    if (shape->type == JSON_SHAPE_MAP)
        return text_fits(name, &shape->inner[0]) ? &shape->inner[1] : NULL;
    const struct json_shape *member = shape->inner;
    while (member->name && strcmp(member->name, name) != 0)
        member++;
    return member->name ? member : NULL;
}

int json_shape_check(const json_t *value, const json_t *before, const struct json_shape *shape,
                     struct err *err)
{
    const char *name;
    json_t *inner;
    size_t i;
    if (!value || json_equal(value, before))
        return 0;
    if (!shape || !fits(value, before, shape))
        return err_set(err, ERR_INVALID, shape ? "wrong type, form or size" : "no such member");
    if (!shape->inner)
        return 0;
    json_array_foreach(value, i, inner)
    {
        if (json_shape_check(inner, json_array_get(before, i), shape->inner, err))
            return err_wrap(err, "item %zu", i);
    }
    json_object_foreach((json_t *)value, name, inner)
    {
        if (json_shape_check(inner, json_object_get(before, name), shape_of_member(shape, name), err))
            return err_wrap(err, "%.64s", name);
    }
    return 0;
}
