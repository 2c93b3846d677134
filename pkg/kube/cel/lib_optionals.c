/* Optional values. */
#include "cel/compile_internal.h"

static struct cel_value of(const struct cel__call *call)
{
    return call->count ? cel__some(call->run, call->args[0]) : CEL__NONE;
}

static bool is_zero(struct cel_value value)
{
    switch (value.kind) {
    case CEL_BOOL:
        return !value.truth;
    case CEL_INT:
    case CEL_UINT:
    case CEL_DURATION:
        return !value.natural;
    case CEL_DOUBLE:
        return value.real == 0;
    case CEL_TIMESTAMP:
        return value.integer == CEL__YEAR_ONE_S && !value.nanos;
    case CEL_STRING:
    case CEL_BYTES:
        return !value.len;
    case CEL_LIST:
    case CEL_MAP:
        return !value.len && !value.type; /* in Kubernetes, those with a schema never are */
    default:
        return value.kind == CEL_NULL;
    }
}

static struct cel_value of_non_zero(const struct cel__call *call)
{
    return is_zero(call->args[0]) ? CEL__NONE : of(call);
}

static struct cel_value has_value(const struct cel__call *call)
{
    return cel__bool(call->args[0].inner);
}

static struct cel_value value_of(const struct cel__call *call)
{
    return call->args[0].inner ? *call->args[0].inner : cel__fault("optional.none() dereference");
}

/* The variant says whether the last. */
static struct cel_value end_of(const struct cel__call *call)
{
    struct cel_value list = call->args[0];
    return list.len ? cel__some(call->run, cel__item(call->run, list, call->variant ? list.len - 1 : 0))
                    : CEL__NONE;
}

static struct cel_value unwrap(const struct cel__call *call)
{
    struct cel_value list = cel__container(call->run, CEL_LIST, call->args[0].len);
    for (struct cel__cursor at = {.of = call->args[0]}; cel__next(call->run, &at);) {
        if (at.value.kind != CEL_OPTIONAL)
            return cel_error(call->run, "value %s is not optional", cel__shown(call->run, at.value));
        if (at.value.inner)
            cel__append(call->run, &list, *at.value.inner);
    }
    return list;
}

static const struct cel_type maybe_a = {CEL_OPTIONAL, .item = T_A}, maybe_b = {CEL_OPTIONAL, .item = T_B};

const struct cel__overload cel__optionals[] = {
    {"optional.none", {0}, &maybe_a, .function = of},
    {"optional.of", {T_A}, &maybe_a, .function = of},
    {"optional.ofNonZeroValue", {T_A}, &maybe_a, .function = of_non_zero},
    {".hasValue", {&maybe_a}, T_BOOL, .function = has_value},
    {".value", {&maybe_a}, T_A, .function = value_of},
    {".or", {&maybe_a, &maybe_a}, &maybe_a, .variant = OP_OR_OPTIONAL},
    {".orValue", {&maybe_a, T_A}, T_A, .variant = OP_OR_VALUE},
    {"_[?_]", {T_LIST_A, T_INT}, &maybe_a, .variant = OP_INDEX_OPTIONAL},
    {"_[?_]", {T_OPTIONAL(T_LIST_A), T_INT}, &maybe_a, .variant = OP_INDEX_OPTIONAL},
    {"_[?_]", {T_MAP_AB, T_A}, &maybe_b, .variant = OP_INDEX_OPTIONAL},
    {"_[?_]", {T_OPTIONAL(T_MAP_AB), T_A}, &maybe_b, .variant = OP_INDEX_OPTIONAL},
    {"_[_]", {T_OPTIONAL(T_LIST_A), T_INT}, &maybe_a, .variant = OP_INDEX},
    {"_[_]", {T_OPTIONAL(T_MAP_AB), T_A}, &maybe_b, .variant = OP_INDEX},
    {".first", {T_LIST_A}, &maybe_a, end_of, .variant = false},
    {".last", {T_LIST_A}, &maybe_a, end_of, .variant = true},
    {"optional.unwrap", {T_LIST(&maybe_a)}, T_LIST_A, .function = unwrap},
    {".unwrapOpt", {T_LIST(&maybe_a)}, T_LIST_A, .function = unwrap},
    {0},
};
