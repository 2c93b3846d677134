/* Shared by the cost estimation: what is known about an expression before it is evaluated. */
#ifndef KATENA_CEL_ESTIMATE_INTERNAL_H
#define KATENA_CEL_ESTIMATE_INTERNAL_H

#include "cel/compile_internal.h"

struct cel__span {
    bool known; /* if not, it reaches from 0 to UINT64_MAX */
    uint64_t min, max;
};

#define CEL__SPAN(min, max) ((struct cel__span){true, (min), (max)})
#define CEL__ANY_SIZE ((struct cel__span){false, 0, UINT64_MAX})

struct cel__guess {
    const struct cel__node *node;
    uint64_t cost;
    struct cel__span size;
    bool on_path;                 /* it is reached by selections */
    const struct cel_type *place; /* where these lead in the schema; NULL: out of it */
    struct cel__parts {           /* of a list or map that the expression has made */
        enum cel_kind kind;       /* CEL_NULL: it is none */
        struct cel__span keys, values;
    } parts;
};

/* The cost of a call without that of its arguments. Sets *size where the result's is known. */
uint64_t cel__estimate_call(struct cel__span *size, const struct cel__overload *overload,
                            const struct cel__guess *args, size_t count);

#endif
