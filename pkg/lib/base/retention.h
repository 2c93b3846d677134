/* Durations after which data is deleted. One that is easily misread must not cost any data. Pure. */
#ifndef KATENA_BASE_RETENTION_H
#define KATENA_BASE_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

#define RETENTION_FOREVER_US (INT64_C(36500) * 86400 * 1000000)

/* Whether the text is a number above 0 without a unit. Its writer may mean days, hours or a count. */
bool retention_lacks_unit(const char *text);

/* The number of a text from "1m" to "24m", or of "36m" or "48m", which means minutes, but whose writer may
 * mean months; else 0. */
int retention_months(const char *text);

/* As timefmt_duration, but those two give RETENTION_FOREVER_US, unless a number without a unit is so large (a
 * day in seconds) that it can only mean seconds. */
bool retention_parse(const char *text, int64_t *us);

#endif
