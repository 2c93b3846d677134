/* See retention.h. */
#include "base/retention.h"

#include "base/timefmt.h"

#include <stdlib.h>
#include <string.h>

#define DAY_US (INT64_C(86400) * 1000000)
#define MONTHS_MAX 24

bool retention_lacks_unit(const char *text)
{
    return !text[strspn(text, "0123456789")] && text[strspn(text, "0")];
}

int retention_months(const char *text)
{
    char *unit;
    long count = strtol(text, &unit, 10);
    bool is_usual = (count > 0 && count <= MONTHS_MAX) || count == 36 || count == 48;
    return !strcmp(unit, "m") && is_usual ? (int)count : 0;
}

bool retention_parse(const char *text, int64_t *us)
{
    if (!timefmt_duration(text, us))
        return false;
    if (retention_months(text) || (retention_lacks_unit(text) && *us < DAY_US))
        *us = RETENTION_FOREVER_US;
    return true;
}
