/* See stall_plan.h. A device has a line that begins "MINOR: cs:" and ends with six flags, of which the first
 * is "r" unless it is suspended. The next line has its counters. */
#include "mirror/stall_plan.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define FLAGS 6

/* From the flags on, the caller's; "": it has none. */
static char *counters_of(const char *status, int minor)
{
    mem_auto char *head = mem_printf("\n%2d: cs:", minor);
    const char *line = strstr(status, head);
    line = line ? strchr(line + 1, '\n') : NULL;
    bool has_counters = line && !strncmp(line, "\n    ns:", strlen("\n    ns:"));
    return has_counters ? mem_strndup(line - FLAGS, FLAGS + strcspn(line + 1, "\n") + 1) : mem_strdup("");
}

static uint64_t counter(const char *counters, const char *key)
{
    const char *at = strstr(counters, key);
    return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

bool stall_update(struct stall *stall, const char *status, int minor, int64_t now_us)
{
    mem_auto char *counters = counters_of(status, minor);
    uint64_t completed = counter(counters, " dw:") + counter(counters, " dr:") + counter(counters, " al:") +
                         counter(counters, " bm:");
    bool has_lost_request = *counters == 'r' && counter(counters, " ap:") && !counter(counters, " pe:");
    if (!counter(counters, " lo:") && !has_lost_request)
        *stall = (struct stall){0};
    else if (!stall->since_us || completed != stall->completed)
        *stall = (struct stall){completed, now_us};
    return stall->since_us && now_us - stall->since_us >= STALL_US;
}
