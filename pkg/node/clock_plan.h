/* Chooses the cluster's time from the clocks of connected servers (docs/internals/clocks.md). Pure. */
#ifndef KATENA_NODE_CLOCK_PLAN_H
#define KATENA_NODE_CLOCK_PLAN_H

#include "base/clock_agreed.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLOCK_YEAR_US (INT64_C(366) * 86400 * 1000000)

/* What a server reports. All are of the same moment. */
struct clock_view {
    int64_t host_us;  /* its host's clock */
    int64_t time_us;  /* the time that it goes by */
    int64_t chain_us; /* a time that has certainly been reached: that of a block */
    bool confirmed;   /* it has agreed on that time with another server, since it started */
};

struct clock_choice {
    bool decided; /* false: it depends on the reports that are awaited */
    int64_t time_us;
    bool confirmed;
};

/* At least two views, in any order: the result is the same. */
struct clock_choice clock_choose(const struct clock_view *views, size_t count, size_t awaited);

#endif
