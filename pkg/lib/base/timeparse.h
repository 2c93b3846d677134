/* Moments in the past, as people type them on a command line. Any thread. */
#ifndef KATENA_BASE_TIMEPARSE_H
#define KATENA_BASE_TIMEPARSE_H

#include "base/err.h"

#include <stdint.h>

/* For help texts and error messages. */
#define TIMEPARSE_EXAMPLES "1h, 14:30, \"2026-12-26 23:20\" or 2026-12-26T23:20:00Z"

/* Parses one of these into microseconds since 1970:
 *
 *   now, 90s, 1h30m, 2d, 1h ago    so long before now_us
 *   14:30, 14:30:05                the last time that the clock showed this: today, or else yesterday
 *   yesterday 14:30, today 9:00    on that day; without a time, its beginning
 *   2026-12-26 23:20[:05[.25]]     also with a T, or without a time
 *   2026-12-26T23:20:00+01:00      RFC 3339; the seconds may be left out
 *
 * A time without a zone is local ($TZ). The result may lie in the future. ERR_BAD_REQUEST: the text is none
 * of these, or names a local time that daylight saving time skips or repeats. */
int timeparse(const char *text, int64_t now_us, int64_t *unix_us, struct err *err);

#endif
