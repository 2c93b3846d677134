/* See time_window.h. */
#include "base/time_window.h"

#include <string.h>

#define DAY_MINUTES 1440
#define DIGITS "0123456789"

/* -1: it does not begin with HH:MM. */
static int minute_of(const char *text)
{
    if (strspn(text, DIGITS) != 2 || text[2] != ':' || strspn(text + 3, DIGITS) != 2 || text[3] > '5')
        return -1;
    return (text[0] - '0') * 600 + (text[1] - '0') * 60 + (text[3] - '0') * 10 + (text[4] - '0');
}

bool time_window_parse(struct time_window *out, const char *text)
{
    if (strlen(text) != strlen("HH:MM-HH:MM") || text[5] != '-')
        return false;
    *out = (struct time_window){minute_of(text), minute_of(text + 6)};
    return out->from >= 0 && out->from < DAY_MINUTES && out->until >= 0 && out->until <= DAY_MINUTES &&
           out->from != out->until;
}

bool time_window_contain(struct time_window hours, int64_t time_us)
{
    int64_t minute = time_us / 60000000 % DAY_MINUTES;
    return hours.from < hours.until ? minute >= hours.from && minute < hours.until
                                    : minute >= hours.from || minute < hours.until;
}
