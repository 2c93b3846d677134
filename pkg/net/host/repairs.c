/* See repairs.h. */
#include "host/repairs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define NAME_LEN_MAX 120
#define LIST_LEN_MAX 300

void repairs_note(struct repairs *repairs, int error, const char *format, ...)
{
    struct buf *list = error ? &repairs->failed : &repairs->done;
    char name[NAME_LEN_MAX];
    va_list args;
    if (error == EEXIST || list->len > LIST_LEN_MAX)
        return;
    va_start(args, format);
    vsnprintf(name, sizeof(name), format, args);
    va_end(args);
    buf_printf(list, "%s%s", list->len ? ", " : "", name);
    if (error)
        buf_printf(list, " (%s)", strerror(error));
}

void repairs_free(struct repairs *repairs)
{
    buf_free(&repairs->done);
    buf_free(&repairs->failed);
}

int64_t repair_limit_count(struct repair_limit *limit, bool repaired, int64_t now_us)
{
    if (repaired)
        limit->full_us = MAX(limit->full_us, now_us) + REPAIR_REFILL_US;
    int64_t next_us = limit->full_us - (REPAIR_BURST - 1) * REPAIR_REFILL_US;
    if (next_us > now_us)
        limit->exhausted = true;
    else if (limit->full_us - now_us <= REPAIR_BURST / 2 * REPAIR_REFILL_US)
        limit->exhausted = false;
    return MAX(next_us, now_us);
}
