/*
 * Functions and operators. Each lib_*.c ends with a table of overloads, which is all that the checker, the
 * estimate and the interpreter know of it.
 */
#ifndef KATENA_CEL_FUNCTION_INTERNAL_H
#define KATENA_CEL_FUNCTION_INTERNAL_H

#include "cel/value_internal.h"

#define CEL__ARGS_MAX 4

/* How the cost of a call follows from its arguments: cost.c counts it, estimate_call.c foresees it. */
enum cel__price {
    PRICE_UNIT,
    /* These count as a unit where the checker had to leave several overloads to choose from. */
    PRICE_COMPARE,
    PRICE_CONCAT,
    PRICE_CONCAT_LISTS,
    PRICE_IN_LIST,
    PRICE_TO_BYTES,
    PRICE_FROM_BYTES,
    PRICE_SORT,
    /* These always hold. */
    PRICE_EQUAL,
    PRICE_AFFIX,
    PRICE_CONTAINS,
    PRICE_MATCH,
    PRICE_FIND,
    PRICE_QUOTE,
    PRICE_SCAN,
    PRICE_SCAN_TWICE,
    PRICE_REWRITE,
    PRICE_REPLACE,
    PRICE_SPLIT,
    PRICE_JOIN,
    PRICE_TRAVERSE,
    PRICE_SLICE,
    PRICE_RANGE,
    PRICE_REVERSE,
    PRICE_FLATTEN,
    PRICE_DISTINCT,
    PRICE_SETS,
    PRICE_SETS_TWICE,
    PRICE_HAS_IP,
    PRICE_HAS_CIDR,
    PRICE_VALIDATE,
    PRICE_SELECTOR,
    PRICE_AUTHORIZE,
};

#define CEL__COST_LIST 10
#define CEL__COST_MAP 30

/* The arguments are of the kinds that the overload names, and none is an error. Those beyond count are null.
 */
struct cel__call {
    struct cel_run *run;
    struct cel_value args[CEL__ARGS_MAX]; /* a method's receiver is the first */
    size_t count;
    int variant;                   /* the overload's */
    const struct pattern *pattern; /* the second argument compiled, if it is a constant pattern */
};

typedef struct cel_value cel__function(const struct cel__call *call);

struct cel__overload {
    const char *name; /* that of a method begins with a dot; NULL ends a table */
    const struct cel_type *args[CEL__ARGS_MAX], *result;
    cel__function *function; /* NULL where arguments are evaluated only if needed: variant is a cel__op */
    enum cel__price price;
    int variant; /* for a function that serves several overloads */
};

extern const struct cel__overload cel__operators[], cel__conversions[], cel__times[], cel__strings[],
    cel__printing[], cel__patterns[], cel__lists[], cel__optionals[], cel__urls[], cel__addresses[],
    cel__quantities[], cel__versions[], cel__formats[], cel__authorization[], cel__patches[];

/* For the tables. A and B stand for any type, the same throughout one call. */
extern const struct cel_type cel__parameters[2], cel__list_of_a, cel__map_of_a_b;
#define T_A (&cel__parameters[0])
#define T_B (&cel__parameters[1])
#define T_LIST_A (&cel__list_of_a)
#define T_MAP_AB (&cel__map_of_a_b)
#define T_BOOL CEL_T(BOOL)
#define T_INT CEL_T(INT)
#define T_UINT CEL_T(UINT)
#define T_DOUBLE CEL_T(DOUBLE)
#define T_STRING CEL_T(STRING)
#define T_BYTES CEL_T(BYTES)
#define T_DURATION CEL_T(DURATION)
#define T_TIMESTAMP CEL_T(TIMESTAMP)
#define T_LIST(item_) (&(const struct cel_type){CEL_LIST, .item = (item_)})
#define T_MAP(key_, item_) (&(const struct cel_type){CEL_MAP, .key = (key_), .item = (item_)})
#define T_OPTIONAL(item_) (&(const struct cel_type){CEL_OPTIONAL, .item = (item_)})

/* The variant of a comparison: the orders for which it is true, or none for the order itself. */
enum { CEL__LESS = 1, CEL__SAME = 2, CEL__GREATER = 4 };
struct cel_value cel__ordered(int order, int variant);

/* A list in the order of as many keys. */
struct cel_value cel__sorted(struct cel_run *run, struct cel_value list, struct cel_value by);

/* The offset behind the character at an offset; beyond the end for the end. */
size_t cel__next_character(struct cel_value string, size_t at);

/* For two numbers of one kind, or two durations; op is one of + - * / %. */
struct cel_value cel__arithmetic(struct cel_value a, int op, struct cel_value b);

/* Compiles a pattern into *out, where its owner finds it even if the run is cancelled. Returns why it is
 * none, or NULL. */
const char *cel__pattern_compile(struct cel_run *run, struct pattern **out, struct cel_value source);

/* ---- cost.c ---- */

uint64_t cel__scaled(uint64_t size, double factor); /* rounded up */
uint64_t cel__scan_cost(uint64_t size);
/* What follows from the sizes of the first two arguments alone, alike in the count and in the estimate. */
uint64_t cel__cost_by_sizes(enum cel__price price, uint64_t first, uint64_t second);
/* What is charged before a call is made, and what after. */
uint64_t cel__cost_of_call(enum cel__price price, const struct cel__call *call);
uint64_t cel__cost_of_result(enum cel__price price, struct cel_run *run, struct cel_value result);

#endif
