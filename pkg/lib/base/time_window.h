/* A daily time window in UTC, "02:00-05:00". One that ends before it begins spans midnight. Pure. */
#ifndef KATENA_BASE_TIME_WINDOW_H
#define KATENA_BASE_TIME_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

struct time_window {
    int from, until; /* minutes of the day; until is outside */
};

/* False: text is something else, or the part is empty. */
bool time_window_parse(struct time_window *out, const char *text);
bool time_window_contain(struct time_window hours, int64_t time_us);

#endif
