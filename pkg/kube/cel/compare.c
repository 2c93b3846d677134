/*
 * Equality and ordering. Numbers of different kinds compare by value; other values of different kinds are
 * unequal.
 */
#include "cel/value_internal.h"

#include <math.h>

static double real_of(struct cel_value number)
{
    if (number.kind == CEL_DOUBLE)
        return number.real;
    return number.kind == CEL_INT ? (double)number.integer : (double)number.natural;
}

static struct cel_value compare_numbers(struct cel_value a, struct cel_value b)
{
    if (a.kind == CEL_DOUBLE || b.kind == CEL_DOUBLE) {
        double x = real_of(a), y = real_of(b);
        return isnan(x) || isnan(y) ? cel__fault("NaN values cannot be ordered") : cel__int(CEL__SIGN(x, y));
    }
    bool a_negative = a.kind == CEL_INT && a.integer < 0, b_negative = b.kind == CEL_INT && b.integer < 0;
    return cel__int(a_negative != b_negative ? b_negative - a_negative : CEL__SIGN(a.natural, b.natural));
}

struct cel_value cel__compare(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    if (cel__is_number(a.kind) && cel__is_number(b.kind))
        return compare_numbers(a, b);
    if (a.kind != b.kind || !cel__has_order(a.kind))
        return CEL__NO_OVERLOAD;
    if (a.kind == CEL_BOOL)
        return cel__int(a.truth - b.truth);
    if (cel__is_text(a.kind)) {
        size_t common = a.len < b.len ? a.len : b.len;
        cel__spend(run, 1 + common / 64);
        int order = memcmp(a.text, b.text, common);
        return cel__int(order ? CEL__SIGN(order, 0) : CEL__SIGN(a.len, b.len));
    }
    return cel__int(a.integer != b.integer ? CEL__SIGN(a.integer, b.integer) : CEL__SIGN(a.nanos, b.nanos));
}

int64_t cel__index_of(struct cel_run *run, struct cel_value list, struct cel_value item, size_t from)
{
    for (size_t i = 0; i < list.len; i++) {
        size_t index = (from + i) % list.len;
        if (cel__equal(run, cel__item(run, list, index), item))
            return index;
    }
    return -1;
}

static bool lists_equal(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    bool unordered = a.type && a.type->unordered;
    for (size_t i = 0; i < b.len; i++) {
        struct cel_value item = cel__item(run, b, i);
        if (unordered ? cel__index_of(run, a, item, i) < 0 : !cel__equal(run, cel__item(run, a, i), item))
            return false;
    }
    return true;
}

/* As cel__find, but also what an object's type does not know counts. */
static bool find_member(struct cel_run *run, struct cel_value *out, struct cel_value map,
                        struct cel_value key)
{
    if (!map.in_json || key.kind != CEL_STRING)
        return cel__find(run, out, map, key);
    cel__spend(run, 1 + key.len / 16);
    const json_t *member = json_object_getn(map.json, key.text, key.len);
    *out = cel_from_json(run, member, cel__member_type(map.type, key));
    return member;
}

static bool maps_equal(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    for (struct cel__cursor at = {.of = a}; cel__next(run, &at);) {
        struct cel_value other;
        if (!find_member(run, &other, b, at.key) || !cel__equal(run, at.value, other))
            return false;
    }
    return true;
}

static bool equal_of_one_kind(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    switch (a.kind) {
    case CEL_NULL:
        return true;
    case CEL_ERROR:
        return false;
    case CEL_LIST:
        return a.len == b.len && lists_equal(run, a, b);
    case CEL_MAP:
        return a.len == b.len && maps_equal(run, a, b);
    case CEL_TYPE:
        return a.integer == b.integer;
    case CEL_OPTIONAL:
        return a.inner && b.inner ? cel__equal(run, *a.inner, *b.inner) : a.inner == b.inner;
    case CEL_IP:
    case CEL_CIDR:
        return cel__address_equal(a, b);
    case CEL_URL:
        cel__spend(run, a.len / 64);
        return cel__url_equal(a, b);
    case CEL_QUANTITY:
        return !cel__quantity_compare(a, b);
    case CEL_SEMVER:
        return !cel__semver_compare(run, a, b);
    default:
        return a.opaque == b.opaque;
    }
}

bool cel__equal(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    bool equal;
    cel__enter(run);
    if (cel__is_text(a.kind)) {
        cel__spend(run, a.len == b.len ? a.len / 64 : 0);
        equal = a.kind == b.kind && a.len == b.len && !memcmp(a.text, b.text, a.len);
    } else if (cel__has_order(a.kind)) {
        struct cel_value order = cel__compare(run, a, b);
        equal = order.kind == CEL_INT && !order.integer;
    } else {
        equal = a.kind == b.kind && equal_of_one_kind(run, a, b);
    }
    cel__leave(run);
    return equal;
}
