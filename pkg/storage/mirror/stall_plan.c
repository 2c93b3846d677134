/* See stall_plan.h. A device has a line that begins "MINOR: cs:" and ends with six flags, of which the first
 * is "r" unless it is suspended. The next line has its counters. */
#include "mirror/stall_plan.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define FLAGS 6

/* Both lines, the caller's; "": it has no counters. */
static char *lines_of(const char *status, int minor)
{
    mem_auto char *head = mem_printf("\n%2d: cs:", minor);
    const char *first = strstr(status, head), *second = first ? strchr(first + 1, '\n') : NULL;
    bool has_counters = second && !strncmp(second, "\n    ns:", strlen("\n    ns:"));
    return has_counters ? mem_strndup(first + 1, (size_t)(second - first) + strcspn(second + 1, "\n"))
                        : mem_strdup("");
}

static uint64_t counter(const char *lines, const char *key)
{
    const char *at = strstr(lines, key);
    return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

/* New requests also wait while the two exchange their bitmaps. */
static bool waits_for_peer(const char *lines)
{
    const char *end = strchr(lines, '\n');
    return !end || end[-FLAGS] != 'r' || counter(lines, " pe:") || strstr(lines, " cs:WFBitMap");
}

/* Without flush_bypass.h, "ap" counts a flush that DRBD has lost. */
bool stall_update(struct stall *stall, const struct stall_view *view)
{
    mem_auto char *lines = lines_of(view->status, view->minor);
    uint64_t completed = view->completed + counter(lines, " dw:") + counter(lines, " dr:") +
                         counter(lines, " al:") + counter(lines, " bm:");
    bool has_other_requests = (view->in_flight || counter(lines, " ap:")) && !waits_for_peer(lines);
    if (!counter(lines, " lo:") && !has_other_requests)
        *stall = (struct stall){0};
    else if (!stall->since_us || completed != stall->completed)
        *stall = (struct stall){completed, view->now_us};
    return stall->since_us && view->now_us - stall->since_us >= STALL_US;
}
