/* A list of pod ranges, and after a newline a range to add. One that is accepted is in none of them. */
#include "base/mem.h"
#include "object/pod_ranges.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    mem_auto char *text = mem_strndup(size ? (const char *)data : "", size);
    char *rest = text;
    struct pod_ranges ranges;
    struct ip_pair next;
    if (!pod_ranges_parse(&ranges, strsep(&rest, "\n")) ||
        pod_ranges_check_next(&next, &ranges, rest ?: "", NULL))
        return 0;
    for (size_t i = 0; i < next.count; i++)
        assert(!pod_ranges_find(&ranges, &next.items[i]));
    return 0;
}
