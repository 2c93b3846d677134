/*
 * The runtime cost of calls. It matches Kubernetes exactly, which explains the arithmetic in doubles and each
 * choice of rounding.
 */
#include "cel/function_internal.h"

#include <math.h>

#define PER_CHARACTER 0.1
#define PER_PATTERN_CHARACTER 0.25
#define PER_REQUIREMENT 50   /* of a selector, which takes two characters at least */
#define AUTHORIZATION 350000 /* so that an expression can ask twice */

uint64_t cel_cost_sum(uint64_t a, uint64_t b)
{
    uint64_t sum;
    return __builtin_add_overflow(a, b, &sum) ? UINT64_MAX : sum;
}

uint64_t cel_cost_product(uint64_t a, uint64_t b)
{
    uint64_t product;
    return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

uint64_t cel__scaled(uint64_t size, double factor)
{
    double scaled = ceil((double)size * factor);
    return scaled < 0x1p64 ? (uint64_t)scaled : UINT64_MAX;
}

uint64_t cel__scan_cost(uint64_t size)
{
    return cel__scaled(size, PER_CHARACTER);
}

uint64_t cel__cost_by_sizes(enum cel__price price, uint64_t first, uint64_t second)
{
    switch (price) {
    case PRICE_COMPARE:
    case PRICE_EQUAL:
        return cel__scan_cost(first < second ? first : second);
    case PRICE_CONCAT:
        return cel__scan_cost(cel_cost_sum(first, second));
    case PRICE_IN_LIST:
        return second;
    case PRICE_TO_BYTES:
    case PRICE_FROM_BYTES:
    case PRICE_AFFIX:
    case PRICE_QUOTE:
    case PRICE_SCAN:
    case PRICE_REWRITE:
        return cel__scan_cost(first);
    case PRICE_SCAN_TWICE:
    case PRICE_REPLACE:
    case PRICE_SPLIT:
        return cel__scaled(first, 2 * PER_CHARACTER);
    case PRICE_CONTAINS:
        return cel_cost_product(cel__scan_cost(first), cel__scan_cost(second));
    case PRICE_MATCH:
    case PRICE_FIND:
        return cel_cost_product(cel__scan_cost(cel_cost_sum(first, 1)),
                                cel__scaled(second, PER_PATTERN_CHARACTER));
    case PRICE_SETS:
    case PRICE_SETS_TWICE:
        return cel_cost_sum(1, cel__scaled(cel_cost_product(first, second), price == PRICE_SETS ? 1 : 2));
    case PRICE_HAS_IP:
        return cel__scan_cost(2 * first) + cel__scan_cost(second);
    case PRICE_HAS_CIDR:
        return cel__scan_cost(2 * first) + cel__scan_cost(first) + 1 + cel__scan_cost(second);
    case PRICE_SELECTOR:
        return cel_cost_sum(CEL__COST_LIST + cel__scan_cost(second),
                            cel_cost_product(cel__scaled(second, 0.5), PER_REQUIREMENT));
    case PRICE_AUTHORIZE:
        return AUTHORIZATION;
    default:
        return 1;
    }
}

static uint64_t traversal(struct cel_run *run, struct cel_value value)
{
    if (cel__is_text(value.kind))
        return (uint64_t)(value.len * PER_CHARACTER);
    if (value.kind != CEL_LIST && value.kind != CEL_MAP)
        return 1;
    uint64_t cost = 0;
    cel__enter(run);
    for (struct cel__cursor at = {.of = value}; cel__next(run, &at);) {
        cel__spend(run, 1);
        cost += traversal(run, at.value) + (value.kind == CEL_MAP ? traversal(run, at.key) : 0);
    }
    cel__leave(run);
    return cost;
}

static uint64_t new_list(uint64_t work)
{
    return cel_cost_sum(work, 1 + CEL__COST_LIST);
}

static uint64_t each_with_each(struct cel_run *run, struct cel_value list)
{
    if (list.kind != CEL_LIST || !list.len)
        return 0;
    double factor = cel__is_text(cel__item(run, list, 0).kind) ? 2 + PER_CHARACTER : 2;
    return (uint64_t)((double)list.len * list.len * factor);
}

static uint64_t count_in(struct cel_value value, uint64_t otherwise)
{
    if (value.kind != CEL_INT)
        return otherwise;
    return value.integer < 0 ? 0 : value.natural;
}

/* Only the shorter side counts, so the characters of a much longer one need no counting. */
static uint64_t comparison(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    if (a.kind == CEL_STRING && b.kind == CEL_STRING && (a.len / 4 > b.len || b.len / 4 > a.len))
        return cel__scan_cost(cel__size(run, a.len < b.len ? a : b));
    return cel__cost_by_sizes(PRICE_COMPARE, cel__size(run, a), cel__size(run, b));
}

uint64_t cel__cost_of_call(enum cel__price price, const struct cel__call *call)
{
    struct cel_run *run = call->run;
    struct cel_value first = call->args[0], second = call->args[1];
    switch (price) {
    case PRICE_UNIT:
        return 1;
    case PRICE_JOIN:
    case PRICE_SLICE:
    case PRICE_REVERSE:
        return 0;
    case PRICE_EQUAL:
        return first.kind >= CEL_IP ? 1 : comparison(run, first, second);
    case PRICE_COMPARE:
        return comparison(run, first, second);
    case PRICE_TRAVERSE:
        return traversal(run, first);
    case PRICE_RANGE:
        return new_list(count_in(first, 1));
    case PRICE_FLATTEN:
        return new_list(cel_cost_product(cel__size(run, first), count_in(second, 1)));
    case PRICE_SORT:
    case PRICE_DISTINCT:
        return new_list(each_with_each(run, call->args[call->count - 1]));
    case PRICE_HAS_IP:
    case PRICE_HAS_CIDR:
        return cel__cost_by_sizes(price, cel__size(run, first),
                                  second.kind == CEL_STRING ? cel__size(run, second) : 0);
    case PRICE_VALIDATE:
        return first.kind == CEL_FORMAT ? cel__cost_by_sizes(PRICE_MATCH, cel__size(run, second), first.len)
                                        : 1;
    default:
        return cel__cost_by_sizes(price, cel__size(run, first), cel__size(run, second));
    }
}

uint64_t cel__cost_of_result(enum cel__price price, struct cel_run *run, struct cel_value result)
{
    if (price == PRICE_JOIN)
        return cel__cost_by_sizes(PRICE_SCAN_TWICE, cel__size(run, result), 0);
    return price == PRICE_SLICE || price == PRICE_REVERSE ? new_list(cel__size(run, result)) : 0;
}
