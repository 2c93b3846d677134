/* Lists: Kubernetes' functions, and cel-go's for lists and sets. */
#include "cel/function_internal.h"

#include <inttypes.h>
#include <stdlib.h>

static struct cel_value is_sorted(const struct cel__call *call)
{
    struct cel_value before = {0};
    for (struct cel__cursor at = {.of = call->args[0]}; cel__next(call->run, &at); before = at.value) {
        struct cel_value order = cel__compare(call->run, before, at.value);
        if (order.kind == CEL_INT && order.integer > 0)
            return cel__bool(false);
    }
    return cel__bool(true);
}

/* The variant is the kind of the items. */
static struct cel_value sum(const struct cel__call *call)
{
    struct cel_value total = CEL__VALUE(call->variant, .natural = 0);
    for (struct cel__cursor at = {.of = call->args[0]}; total.kind != CEL_ERROR && cel__next(call->run, &at);)
        total = at.value.kind == total.kind ? cel__arithmetic(total, '+', at.value) : CEL__NO_OVERLOAD;
    return total;
}

/* The variant is how a better item compares to the best so far. */
static struct cel_value extreme(const struct cel__call *call)
{
    struct cel_value best =
        cel__fault(call->variant < 0 ? "min called on empty list" : "max called on empty list");
    for (struct cel__cursor at = {.of = call->args[0]}; cel__next(call->run, &at);) {
        struct cel_value order = cel__compare(call->run, at.value, best);
        if (at.count == 1 || (order.kind == CEL_INT && order.integer == call->variant))
            best = at.value;
    }
    return best;
}

static struct cel_value index_of(const struct cel__call *call)
{
    return cel__int(cel__index_of(call->run, call->args[0], call->args[1], 0));
}

static struct cel_value last_index_of(const struct cel__call *call)
{
    int64_t index = (int64_t)call->args[0].len - 1;
    while (index >= 0 && !cel__equal(call->run, cel__item(call->run, call->args[0], index), call->args[1]))
        index--;
    return cel__int(index);
}

static struct cel_value slice(const struct cel__call *call)
{
    struct cel_value list = call->args[0];
    int64_t start = call->args[1].integer, end = call->args[2].integer;
    const char *fault = start < 0 || end < 0 ? "negative indexes not supported"
                        : start > end        ? "start index must be less than or equal to end index"
                        : end > list.len     ? cel__printf(call->run, "list is length %" PRIu32, list.len)
                                             : NULL;
    if (fault)
        return cel_error(call->run, "cannot slice(%" PRId64 ", %" PRId64 "), %s", start, end, fault);
    struct cel_value part = cel__container(call->run, CEL_LIST, end - start);
    for (; start < end; start++)
        cel__append(call->run, &part, cel__item(call->run, list, start));
    return part;
}

static void append_flat(struct cel_run *run, struct cel_value *out, struct cel_value list, int64_t depth)
{
    cel__enter(run);
    for (struct cel__cursor at = {.of = list}; cel__next(run, &at);) {
        if (depth && at.value.kind == CEL_LIST)
            append_flat(run, out, at.value, depth - 1);
        else
            cel__append(run, out, at.value);
    }
    cel__leave(run);
}

static struct cel_value flatten(const struct cel__call *call)
{
    int64_t depth = call->count > 1 ? call->args[1].integer : 1;
    if (depth < 0)
        return cel__fault("level must be non-negative");
    struct cel_value flat = cel__container(call->run, CEL_LIST, call->args[0].len);
    append_flat(call->run, &flat, call->args[0], depth);
    return flat;
}

struct sort_key {
    struct cel_value value;
    size_t index;
};

/* A merge sort: qsort may hold memory, which a run that is cancelled in a comparison would lose. */
static void sort_keys(struct cel_run *run, struct sort_key *keys, struct sort_key *spare, size_t count)
{
    size_t half = count / 2;
    if (!half)
        return;
    sort_keys(run, keys, spare, half);
    sort_keys(run, keys + half, spare, count - half);
    memcpy(spare, keys, half * sizeof(*keys));
    for (size_t left = 0, right = half, to = 0; left < half; to++) {
        struct cel_value order =
            right < count ? cel__compare(run, keys[right].value, spare[left].value) : cel__int(1);
        keys[to] = order.kind == CEL_INT && order.integer < 0 ? keys[right++] : spare[left++];
    }
}

struct cel_value cel__sorted(struct cel_run *run, struct cel_value list, struct cel_value by)
{
    struct sort_key *keys = cel__alloc(run, (by.len + by.len / 2) * sizeof(*keys));
    for (size_t i = 0; i < by.len; i++) {
        keys[i] = (struct sort_key){cel__item(run, by, i), i};
        if (keys[i].value.kind != keys[0].value.kind)
            return cel__fault("list elements must have the same type");
    }
    sort_keys(run, keys, keys + by.len, by.len);
    struct cel_value sorted = cel__container(run, CEL_LIST, by.len);
    for (size_t i = 0; i < by.len; i++)
        cel__append(run, &sorted, cel__item(run, list, keys[i].index));
    return sorted;
}

static struct cel_value sort(const struct cel__call *call)
{
    return cel__sorted(call->run, call->args[0], call->args[call->count - 1]);
}

/* Its cost is charged before, which bounds the length. */
static struct cel_value range(const struct cel__call *call)
{
    int64_t count = call->args[0].integer < 0 ? 0 : call->args[0].integer;
    struct cel_value list = cel__container(call->run, CEL_LIST, count);
    for (int64_t i = 0; i < count; i++)
        cel__append(call->run, &list, cel__int(i));
    return list;
}

static struct cel_value reverse(const struct cel__call *call)
{
    struct cel_value list = cel__container(call->run, CEL_LIST, call->args[0].len);
    for (size_t i = call->args[0].len; i--;)
        cel__append(call->run, &list, cel__item(call->run, call->args[0], i));
    return list;
}

static struct cel_value distinct(const struct cel__call *call)
{
    struct cel_value list = cel__container(call->run, CEL_LIST, call->args[0].len);
    for (struct cel__cursor at = {.of = call->args[0]}; cel__next(call->run, &at);)
        if (cel__index_of(call->run, list, at.value, 0) < 0)
            cel__append(call->run, &list, at.value);
    return list;
}

/* Whether some item is in the list (or, if not `present`, is missing there). */
static bool any_is(struct cel_run *run, struct cel_value items, bool present, struct cel_value list)
{
    for (struct cel__cursor at = {.of = items}; cel__next(run, &at);)
        if ((cel__index_of(run, list, at.value, 0) >= 0) == present)
            return true;
    return false;
}

static struct cel_value contains(const struct cel__call *call)
{
    return cel__bool(!any_is(call->run, call->args[1], false, call->args[0]));
}

static struct cel_value equivalent(const struct cel__call *call)
{
    return cel__bool(contains(call).truth && !any_is(call->run, call->args[0], false, call->args[1]));
}

static struct cel_value intersects(const struct cel__call *call)
{
    return cel__bool(any_is(call->run, call->args[0], true, call->args[1]));
}

/* clang-format off */
#define SUM(kind) {".sum", {T_LIST(CEL_T(kind))}, CEL_T(kind), sum, PRICE_TRAVERSE, CEL_##kind}
#define ORDERED(type)                                                          \
    {".isSorted", {T_LIST(type)}, T_BOOL, is_sorted, .price = PRICE_TRAVERSE}, \
    {".min", {T_LIST(type)}, type, extreme, PRICE_TRAVERSE, -1},               \
    {".max", {T_LIST(type)}, type, extreme, PRICE_TRAVERSE, 1},                \
    {".sort", {T_LIST(type)}, T_LIST(type), sort, .price = PRICE_SORT},        \
    {".@sortByAssociatedKeys", {T_LIST_A, T_LIST(type)}, T_LIST_A, sort, .price = PRICE_SORT}
/* clang-format on */

const struct cel__overload cel__lists[] = {
    SUM(INT),
    SUM(UINT),
    SUM(DOUBLE),
    SUM(DURATION),
    ORDERED(T_INT),
    ORDERED(T_UINT),
    ORDERED(T_DOUBLE),
    ORDERED(T_BOOL),
    ORDERED(T_DURATION),
    ORDERED(T_TIMESTAMP),
    ORDERED(T_STRING),
    ORDERED(T_BYTES),
    {".indexOf", {T_LIST_A, T_A}, T_INT, index_of, .price = PRICE_TRAVERSE},
    {".lastIndexOf", {T_LIST_A, T_A}, T_INT, last_index_of, .price = PRICE_TRAVERSE},
    {".slice", {T_LIST_A, T_INT, T_INT}, T_LIST_A, slice, .price = PRICE_SLICE},
    {".flatten", {T_LIST(T_LIST_A)}, T_LIST_A, flatten, .price = PRICE_FLATTEN},
    {".flatten", {CEL_T(LIST), T_INT}, CEL_T(LIST), flatten, .price = PRICE_FLATTEN},
    {".reverse", {T_LIST_A}, T_LIST_A, reverse, .price = PRICE_REVERSE},
    {".distinct", {T_LIST_A}, T_LIST_A, distinct, .price = PRICE_DISTINCT},
    {"lists.range", {T_INT}, T_LIST(T_INT), range, .price = PRICE_RANGE},
    {"sets.contains", {T_LIST_A, T_LIST_A}, T_BOOL, contains, .price = PRICE_SETS},
    {"sets.equivalent", {T_LIST_A, T_LIST_A}, T_BOOL, equivalent, .price = PRICE_SETS_TWICE},
    {"sets.intersects", {T_LIST_A, T_LIST_A}, T_BOOL, intersects, .price = PRICE_SETS},
    {0},
};
