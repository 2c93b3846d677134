/* See agent_limits_plan.h. */
#include "backup/agent_limits_plan.h"

#include "codec/json.h"
#include "object/storage.h"

#include <sys/param.h>

#define SHORT_US INT64_C(600000000)
#define BASE_BYTES (INT64_C(10) << 30) /* the size of a claim is usually not enforced */
#define REWRITES 10
#define CAPACITY_MAX (INT64_C(1) << 56)

int64_t agent_copy_duration_us(size_t running, size_t young)
{
    if (young >= AGENT_COPIES_YOUNG_MAX)
        return 0;
    return running < AGENT_COPIES_MAX - AGENT_COPIES_YOUNG_MAX ? AGENT_DAY_US : SHORT_US;
}

int64_t agent_daily_bytes(const json_t *volumes)
{
    int64_t capacity = 0;
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        int64_t size = storage_size(json_at(json_array_get(volumes, i), "spec", "capacity"));
        capacity += MIN(MAX(size, 0), CAPACITY_MAX - capacity);
    }
    return BASE_BYTES + REWRITES * capacity;
}

int64_t agent_sent_bytes(int64_t before, int64_t daily, int64_t elapsed_us)
{
    double left = (double)before - (double)daily * (double)elapsed_us / (double)AGENT_DAY_US;
    return left > 0 ? (int64_t)left : 0;
}
