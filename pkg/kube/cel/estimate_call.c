/* Estimates the cost of a call and the size of its result, as Kubernetes does. */
#include "cel/estimate_internal.h"

#define ADDRESS_BYTES_MAX 16
#define FORMAT_NAME_MAX 64
#define FORMAT_PATTERN_COST 32

static struct cel__span sum(struct cel__span a, struct cel__span b)
{
    return CEL__SPAN(cel_cost_sum(a.min, b.min), cel_cost_sum(a.max, b.max));
}

static struct cel__span product(struct cel__span a, struct cel__span b)
{
    return CEL__SPAN(cel_cost_product(a.min, b.min), cel_cost_product(a.max, b.max));
}

static struct cel__span exactly(uint64_t size)
{
    return CEL__SPAN(size, size);
}

static bool is_literal(const struct cel__guess *arg)
{
    return arg->node->op == OP_CONSTANT && arg->node->value.kind == CEL_INT;
}

static uint64_t literal_or(const struct cel__guess *arg, uint64_t otherwise)
{
    if (!is_literal(arg))
        return otherwise;
    return arg->node->value.integer < 0 ? 0 : arg->node->value.natural;
}

static struct cel__span item_size(const struct cel__guess *list)
{
    return list->place && list->place->item ? CEL__SPAN(0, list->place->item->size_max) : CEL__ANY_SIZE;
}

static uint64_t traversal(const struct cel__guess *list)
{
    const struct cel_type *item = list->node->type->item;
    if (!item)
        return cel__scan_cost(list->size.max);
    return cel_cost_product(list->size.max,
                            1 + (cel__is_text(item->kind) ? cel__scan_cost(item_size(list).max) : 0));
}

/* The length of a text in which as much as can be is replaced, unless that moves it away from the bound. */
static uint64_t replaced(uint64_t text, uint64_t old, uint64_t new, bool stays)
{
    if (!old)
        return cel_cost_sum(text, cel_cost_product(cel_cost_sum(text, 1), new));
    return stays ? text : cel_cost_product(text / old + (text % old != 0), new);
}

static struct cel__span joined(const struct cel__guess *args, size_t count)
{
    struct cel__span items = args[0].size;
    struct cel__span size = args[0].node->type->item ? product(items, item_size(&args[0])) : exactly(0);
    struct cel__span gaps = CEL__SPAN(items.min - (items.min > 0), items.max - (items.max > 0));
    return count > 1 ? sum(size, product(gaps, args[1].size)) : size;
}

static struct cel__span result_size(enum cel__price price, const struct cel__guess *args, size_t count)
{
    struct cel__span first = args[0].size;
    switch (price) {
    case PRICE_CONCAT:
    case PRICE_CONCAT_LISTS:
        return sum(first, args[1].size);
    case PRICE_TO_BYTES:
        return product(first, CEL__SPAN(1, 4));
    case PRICE_FROM_BYTES:
        return CEL__SPAN(first.min / 4, first.max);
    case PRICE_QUOTE:
        return CEL__SPAN(first.min + 2, first.max * 2 + 2);
    case PRICE_REWRITE:
    case PRICE_REVERSE:
    case PRICE_FLATTEN:
        return CEL__SPAN(first.min, first.max);
    case PRICE_FIND:
        return CEL__SPAN(0, first.max);
    case PRICE_SPLIT:
        return CEL__SPAN(0, count > 2 && is_literal(&args[2]) ? args[2].node->value.natural : first.max);
    case PRICE_REPLACE: {
        struct cel__span old = args[1].size, new = args[2].size;
        return CEL__SPAN(replaced(first.min, old.max, new.min, old.max <= new.min),
                         replaced(first.max, old.min, new.max, new.max <= old.min));
    }
    case PRICE_JOIN:
        return joined(args, count);
    case PRICE_SLICE:
        return exactly(literal_or(&args[2], first.max) - literal_or(&args[1], 0));
    case PRICE_RANGE:
        return exactly(literal_or(&args[0], UINT64_MAX));
    case PRICE_SORT:
    case PRICE_DISTINCT:
        return product(args[count - 1].size, args[count - 1].size);
    default:
        return CEL__ANY_SIZE;
    }
}

static uint64_t equality(const struct cel__guess *args)
{
    enum cel_kind kind = args[0].node->type->kind;
    if (kind != args[1].node->type->kind || kind < CEL_IP || kind >= CEL_OBJECT)
        return cel__cost_by_sizes(PRICE_EQUAL, args[0].size.max, args[1].size.max);
    if (kind == CEL_URL && args[1].size.known)
        return cel__scan_cost(args[1].size.max);
    return kind == CEL_FORMAT ? cel__scan_cost(FORMAT_NAME_MAX) : 1;
}

static uint64_t new_list(const struct cel__span *size, double factor)
{
    return cel_cost_sum(cel__scaled(size->max, factor), 1 + CEL__COST_LIST);
}

uint64_t cel__estimate_call(struct cel__span *size, const struct cel__overload *overload,
                            const struct cel__guess *args, size_t count)
{
    if (overload->price == PRICE_UNIT)
        return 1;
    uint64_t second = count > 1 ? args[1].size.max : 0;
    *size = result_size(overload->price, args, count);
    switch (overload->price) {
    case PRICE_EQUAL:
        return equality(args);
    case PRICE_AFFIX:
        return cel__scan_cost(second);
    case PRICE_JOIN:
        return cel__scan_cost(size->max);
    case PRICE_TRAVERSE:
        return traversal(&args[0]);
    case PRICE_SLICE:
    case PRICE_RANGE:
    case PRICE_REVERSE:
        return new_list(size, 1);
    case PRICE_FLATTEN:
        return new_list(size, count > 1 ? literal_or(&args[1], UINT64_MAX) : 1);
    case PRICE_SORT:
    case PRICE_DISTINCT:
        return new_list(size, cel__is_text(overload->args[count - 1]->item->kind) ? 2.1 : 2);
    case PRICE_HAS_IP:
    case PRICE_HAS_CIDR:
        return cel__cost_by_sizes(overload->price, ADDRESS_BYTES_MAX,
                                  overload->args[1] == T_STRING ? second : 0);
    case PRICE_VALIDATE:
        return cel_cost_product(cel__scan_cost(second), FORMAT_PATTERN_COST);
    default:
        return cel__cost_by_sizes(overload->price, args[0].size.max, second);
    }
}
