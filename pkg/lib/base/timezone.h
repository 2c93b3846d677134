/* Time zones of the host's zoneinfo (RFC 8536), without the process-wide TZ of the C library. */
#ifndef KATENA_BASE_TIMEZONE_H
#define KATENA_BASE_TIMEZONE_H

#include "base/err.h"

#include <stddef.h>
#include <stdint.h>

struct timezone_info;

/* Reads a zone such as "Europe/Berlin"; ERR_NOT_FOUND when the host knows none of that name. */
int timezone_open(struct timezone_info **out, const char *name, struct err *err);
/* The same from the bytes of a file, which are only borrowed. */
int timezone_parse(struct timezone_info **out, const uint8_t *data, size_t len, struct err *err);
void timezone_free(struct timezone_info *zone);

/* How many seconds its clocks are ahead of UTC at a time. NULL is UTC. */
int64_t timezone_offset(const struct timezone_info *zone, int64_t unix_s);

#endif
