/* A part of each day in UTC, "02:00-05:00". One that ends before it begins goes over midnight. Pure. */
#ifndef KATENA_BASE_HOURS_H
#define KATENA_BASE_HOURS_H

#include <stdbool.h>
#include <stdint.h>

struct hours {
    int from, until; /* minutes of the day; until is outside */
};

/* False: text is something else, or the part is empty. */
bool hours_parse(struct hours *out, const char *text);
bool hours_contain(struct hours hours, int64_t time_us);

#endif
