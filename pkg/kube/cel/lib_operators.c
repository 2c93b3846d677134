/* The operators of the language, and size(). Integers do not wrap around. */
#include "cel/compile_internal.h"

#define OVERFLOWS(a, op, b, out)                       \
    ((op) == '+'   ? __builtin_add_overflow(a, b, out) \
     : (op) == '-' ? __builtin_sub_overflow(a, b, out) \
                   : __builtin_mul_overflow(a, b, out))

static struct cel_value divide(struct cel_value a, int op, struct cel_value b)
{
    if (!b.natural)
        return cel__fault(op == '/' ? "division by zero" : "modulus by zero");
    if (a.kind == CEL_UINT)
        return cel__uint(op == '/' ? a.natural / b.natural : a.natural % b.natural);
    if (a.integer == INT64_MIN && b.integer == -1)
        return cel__fault("integer overflow");
    return cel__int(op == '/' ? a.integer / b.integer : a.integer % b.integer);
}

struct cel_value cel__arithmetic(struct cel_value a, int op, struct cel_value b)
{
    if (a.kind == CEL_DOUBLE && (op == '+' || op == '-'))
        return cel__double(op == '+' ? a.real + b.real : a.real - b.real);
    if (a.kind == CEL_DOUBLE)
        return cel__double(op == '*' ? a.real * b.real : a.real / b.real);
    if (op == '/' || op == '%')
        return divide(a, op, b);
    struct cel_value result = {.kind = a.kind};
    if (a.kind == CEL_UINT)
        return OVERFLOWS(a.natural, op, b.natural, &result.natural) ? cel__fault("unsigned integer overflow")
                                                                    : result;
    return OVERFLOWS(a.integer, op, b.integer, &result.integer) ? cel__fault("integer overflow") : result;
}

static struct cel_value arithmetic(const struct cel__call *call)
{
    return cel__arithmetic(call->args[0], call->variant, call->args[1]);
}

static struct cel_value negate(const struct cel__call *call)
{
    struct cel_value value = call->args[0];
    if (value.kind == CEL_BOOL)
        return cel__bool(!value.truth);
    return value.kind == CEL_INT ? cel__arithmetic(cel__int(0), '-', value) : cel__double(-value.real);
}

static struct cel_value equals(const struct cel__call *call)
{
    return cel__bool(cel__equal(call->run, call->args[0], call->args[1]) == call->variant);
}

struct cel_value cel__ordered(int order, int variant)
{
    return variant ? cel__bool(variant & (1 << (order + 1))) : cel__int(order);
}

static struct cel_value compare(const struct cel__call *call)
{
    struct cel_value order = cel__compare(call->run, call->args[0], call->args[1]);
    return order.kind == CEL_INT ? cel__ordered(order.integer, call->variant) : order;
}

static struct cel_value concat(const struct cel__call *call)
{
    struct cel_value a = call->args[0], b = call->args[1];
    char *text = cel__alloc(call->run, (size_t)a.len + b.len);
    memcpy(mempcpy(text, a.text, a.len), b.text, b.len);
    return CEL__VALUE(a.kind, .len = a.len + b.len, .text = text);
}

/* Whether two items take one place in an unordered list. */
static bool same_item(struct cel_run *run, const json_t *keys, struct cel_value a, struct cel_value b)
{
    if (!json_array_size(keys) || !a.in_json || !b.in_json)
        return cel__equal(run, a, b);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        if (!cel__equal(run, cel_from_json(run, json_object_get(a.json, key), NULL),
                        cel_from_json(run, json_object_get(b.json, key), NULL)))
            return false;
    }
    return true;
}

/* Lists that a schema calls sets or maps are united; of two items with one key, the second stays. */
static struct cel_value concat_lists(const struct cel__call *call)
{
    struct cel_run *run = call->run;
    struct cel_value list = call->args[0], more = call->args[1];
    bool unite = list.type && list.type->unordered;
    if (list.in_json || unite) {
        list = cel__container(run, CEL_LIST, (size_t)list.len + more.len);
        list.type = call->args[0].type;
        for (struct cel__cursor at = {.of = call->args[0]}; cel__next(run, &at);)
            cel__append(run, &list, at.value);
    }
    for (struct cel__cursor at = {.of = more}; cel__next(run, &at);) {
        size_t place = unite ? 0 : list.len;
        while (unite && place < list.len &&
               !same_item(run, list.type->map_keys, list.items->at[place], at.value))
            place++;
        if (place < list.len)
            list.items->at[place] = at.value;
        else
            cel__append(run, &list, at.value);
    }
    return list;
}

static struct cel_value is_in(const struct cel__call *call)
{
    struct cel_value value;
    if (call->args[1].kind == CEL_LIST)
        return cel__bool(cel__index_of(call->run, call->args[1], call->args[0], 0) >= 0);
    bool found = cel__find(call->run, &value, call->args[1], call->args[0]);
    return found && value.kind == CEL_ERROR ? value : cel__bool(found);
}

static struct cel_value size(const struct cel__call *call)
{
    return cel__int(cel__size(call->run, call->args[0]));
}

/* For transformMap, whose keys are those of its range and so differ. */
static struct cel_value insert_one(const struct cel__call *call)
{
    struct cel_value map = call->args[0];
    cel__insert(call->run, &map, call->args[1], call->args[2]);
    return map;
}

static struct cel_value insert_all(const struct cel__call *call)
{
    struct cel_value map = call->args[0];
    for (struct cel__cursor at = {.of = call->args[1]}; cel__next(call->run, &at);) {
        if (cel__entry(call->run, map, at.key))
            return cel_error(call->run, "insert failed: key %s already exists",
                             cel__shown(call->run, at.key));
        cel__insert(call->run, &map, at.key, at.value);
    }
    return map;
}

/* clang-format off */
#define ARITHMETIC(name, type, op) {name, {type, type}, type, arithmetic, .variant = op}
#define NUMBERS(name, op) ARITHMETIC(name, T_INT, op), ARITHMETIC(name, T_UINT, op), ARITHMETIC(name, T_DOUBLE, op)
#define WITH_NUMBERS(name, type, orders)                           \
    {name, {type, T_INT}, T_BOOL, compare, .variant = orders},     \
    {name, {type, T_UINT}, T_BOOL, compare, .variant = orders},    \
    {name, {type, T_DOUBLE}, T_BOOL, compare, .variant = orders}
#define COMPARISON(name, orders)                                            \
    {name, {T_BOOL, T_BOOL}, T_BOOL, compare, .variant = orders},           \
    WITH_NUMBERS(name, T_INT, orders),                                      \
    WITH_NUMBERS(name, T_UINT, orders),                                     \
    WITH_NUMBERS(name, T_DOUBLE, orders),                                   \
    {name, {T_STRING, T_STRING}, T_BOOL, compare, PRICE_COMPARE, orders},   \
    {name, {T_BYTES, T_BYTES}, T_BOOL, compare, PRICE_COMPARE, orders},     \
    {name, {T_TIMESTAMP, T_TIMESTAMP}, T_BOOL, compare, .variant = orders}, \
    {name, {T_DURATION, T_DURATION}, T_BOOL, compare, .variant = orders}
#define SIZE(type) {"size", {type}, T_INT, .function = size}, {".size", {type}, T_INT, .function = size}
/* clang-format on */

const struct cel__overload cel__operators[] = {
    {"_?_:_", {T_BOOL, T_A, T_A}, T_A, .variant = OP_CHOICE},
    {"_[_]", {T_LIST_A, T_INT}, T_A, .variant = OP_INDEX},
    {"_[_]", {T_MAP_AB, T_A}, T_B, .variant = OP_INDEX},
    {"!_", {T_BOOL}, T_BOOL, .function = negate},
    {"-_", {T_DOUBLE}, T_DOUBLE, .function = negate},
    {"-_", {T_INT}, T_INT, .function = negate},
    {"_==_", {T_A, T_A}, T_BOOL, equals, PRICE_EQUAL, true},
    {"_!=_", {T_A, T_A}, T_BOOL, equals, PRICE_COMPARE, false},
    COMPARISON("_<_", CEL__LESS),
    COMPARISON("_<=_", CEL__LESS | CEL__SAME),
    COMPARISON("_>_", CEL__GREATER),
    COMPARISON("_>=_", CEL__GREATER | CEL__SAME),
    {"_+_", {T_BYTES, T_BYTES}, T_BYTES, concat, .price = PRICE_CONCAT},
    {"_+_", {T_STRING, T_STRING}, T_STRING, concat, .price = PRICE_CONCAT},
    {"_+_", {T_LIST_A, T_LIST_A}, T_LIST_A, concat_lists, .price = PRICE_CONCAT_LISTS},
    NUMBERS("_+_", '+'),
    NUMBERS("_-_", '-'),
    NUMBERS("_*_", '*'),
    NUMBERS("_/_", '/'),
    ARITHMETIC("_%_", T_INT, '%'),
    ARITHMETIC("_%_", T_UINT, '%'),
    ARITHMETIC("_+_", T_DURATION, '+'),
    ARITHMETIC("_-_", T_DURATION, '-'),
    {"@in", {T_A, T_LIST_A}, T_BOOL, is_in, .price = PRICE_IN_LIST},
    {"@in", {T_A, T_MAP_AB}, T_BOOL, .function = is_in},
    SIZE(T_BYTES),
    SIZE(T_LIST_A),
    SIZE(T_MAP_AB),
    SIZE(T_STRING),
    {"@not_false", {T_BOOL}, T_BOOL, .variant = OP_NOT_FALSE},
    {"cel.@mapInsert", {T_MAP_AB, T_A, T_B}, T_MAP_AB, .function = insert_one},
    {"cel.@mapInsert", {T_MAP_AB, T_MAP_AB}, T_MAP_AB, .function = insert_all},
    {0},
};
