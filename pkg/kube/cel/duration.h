/* Durations as Go writes them, which CEL shares with the API's parameters. Pure. */
#ifndef KATENA_CEL_DURATION_H
#define KATENA_CEL_DURATION_H

#include <stdbool.h>
#include <stdint.h>

/* "-1h30.5m". False: it is none, or does not fit. */
bool cel_duration_parse(int64_t *nanos, const char *text);

#endif
