/* Quantities such as "500m" and "1Gi". Sums are exact to 36 digits. */
#include "cel/function_internal.h"

#include "object/quantity.h"

#include <math.h>

#define DIGITS_MAX ((quantity_digits)1 << 120)

static bool has_room(quantity_digits digits)
{
    return digits > -DIGITS_MAX && digits < DIGITS_MAX;
}

static bool is_int64(quantity_digits digits)
{
    return digits >= INT64_MIN && digits <= INT64_MAX;
}

/* Takes a quantity or an int. */
static struct quantity_decimal amount_of(struct cel_value value, int sign)
{
    struct quantity_decimal amount = value.kind == CEL_INT
                                         ? (struct quantity_decimal){.digits = value.integer}
                                         : *(const struct quantity_decimal *)value.opaque;
    amount.digits *= sign;
    for (; !has_room(amount.digits); amount.exponent++)
        amount.digits /= 10;
    return amount;
}

static struct quantity_decimal sum(struct quantity_decimal a, struct quantity_decimal b)
{
    if (!a.digits || !b.digits)
        return b.digits ? b : a;
    if (a.exponent < b.exponent)
        return sum(b, a);
    for (; a.exponent > b.exponent && has_room(a.digits); a.exponent--)
        a.digits *= 10;
    for (; b.exponent < a.exponent && b.digits; b.exponent++)
        b.digits /= 10;
    a.digits += b.digits;
    a.is_long |= b.is_long || !is_int64(a.digits);
    return a;
}

int cel__quantity_compare(struct cel_value a, struct cel_value b)
{
    quantity_digits difference = sum(amount_of(a, 1), amount_of(b, -1)).digits;
    return CEL__SIGN(difference, 0);
}

static struct cel_value value_of(struct cel_run *run, struct quantity_decimal amount)
{
    return CEL__VALUE(CEL_QUANTITY, .opaque = cel__dup(run, &amount, sizeof(amount)));
}

static struct cel_value parse(const struct cel__call *call)
{
    struct quantity_decimal amount;
    const char *fault = quantity_decimal(&amount, cel__c_string(call->run, call->args[0]));
    return fault ? cel__fault(fault) : value_of(call->run, amount);
}

static struct cel_value parses(const struct cel__call *call)
{
    return cel__bool(parse(call).kind != CEL_ERROR);
}

static struct cel_value sign_of(const struct cel__call *call)
{
    return cel__int(cel__quantity_compare(call->args[0], cel__int(0)));
}

static struct cel_value compare(const struct cel__call *call)
{
    return cel__ordered(cel__quantity_compare(call->args[0], call->args[1]), call->variant);
}

/* The variant is the sign of the second argument. */
static struct cel_value add(const struct cel__call *call)
{
    return value_of(call->run, sum(amount_of(call->args[0], 1), amount_of(call->args[1], call->variant)));
}

static struct cel_value as_double(const struct cel__call *call)
{
    struct quantity_decimal amount = amount_of(call->args[0], 1);
    return cel__double((double)amount.digits * pow(10, amount.exponent));
}

/* Kubernetes goes by how it holds a quantity: "1000m" and "1.5Gi" are no integers. */
static struct cel_value as_integer(const struct cel__call *call)
{
    struct quantity_decimal amount = amount_of(call->args[0], 1);
    for (; amount.exponent > 0 && amount.digits && is_int64(amount.digits); amount.exponent--)
        amount.digits *= 10;
    if (amount.is_long || amount.exponent < 0 || !is_int64(amount.digits))
        return cel__fault("cannot convert value to integer");
    return cel__int((int64_t)amount.digits);
}

static struct cel_value is_integer(const struct cel__call *call)
{
    return cel__bool(as_integer(call).kind == CEL_INT);
}

#define T_QUANTITY CEL_T(QUANTITY)

const struct cel__overload cel__quantities[] = {
    {"quantity", {T_STRING}, T_QUANTITY, parse, .price = PRICE_SCAN},
    {"isQuantity", {T_STRING}, T_BOOL, parses, .price = PRICE_SCAN},
    {"sign", {T_QUANTITY}, T_INT, .function = sign_of},
    {".isGreaterThan", {T_QUANTITY, T_QUANTITY}, T_BOOL, compare, .variant = CEL__GREATER},
    {".isLessThan", {T_QUANTITY, T_QUANTITY}, T_BOOL, compare, .variant = CEL__LESS},
    {".compareTo", {T_QUANTITY, T_QUANTITY}, T_INT, .function = compare},
    {".asApproximateFloat", {T_QUANTITY}, T_DOUBLE, .function = as_double},
    {".asInteger", {T_QUANTITY}, T_INT, .function = as_integer},
    {".isInteger", {T_QUANTITY}, T_BOOL, .function = is_integer},
    {".add", {T_QUANTITY, T_QUANTITY}, T_QUANTITY, add, .variant = 1},
    {".add", {T_QUANTITY, T_INT}, T_QUANTITY, add, .variant = 1},
    {".sub", {T_QUANTITY, T_QUANTITY}, T_QUANTITY, add, .variant = -1},
    {".sub", {T_QUANTITY, T_INT}, T_QUANTITY, add, .variant = -1},
    {0},
};
