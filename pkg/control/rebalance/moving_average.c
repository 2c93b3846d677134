/* See moving_average.h. Keyed by pod uid: {"counter": nanoseconds, "cpu": millicores, "memory": MiB}. */
#include "rebalance/moving_average.h"

#include "codec/json.h"

#define WINDOW_US 30000000

static json_t *pod_next(const json_t *before, const json_t *stats, int64_t elapsed_us)
{
    int64_t counter = json_int_or(0, stats, "cpu", "usageCoreNanoSeconds");
    int64_t last = json_int_or(INT64_MAX, before, "counter"), cpu = json_int_or(-1, before, "cpu");
    /* The counter falls when a container has ended. */
    if (counter >= last && elapsed_us > 0) {
        int64_t now = (counter - last) / elapsed_us;
        cpu = cpu < 0 || elapsed_us >= WINDOW_US ? now : cpu + (now - cpu) * elapsed_us / WINDOW_US;
    }
    return json_pack("{sI sI sI}", "counter", (json_int_t)counter, "cpu", (json_int_t)cpu, "memory",
                     (json_int_t)(json_int_or(0, stats, "memory", "workingSetBytes") >> 20));
}

json_t *gauge_next(const json_t *before, const json_t *summary, int64_t elapsed_us)
{
    json_t *gauge = json_object(), *stats;
    size_t i;
    json_array_foreach(json_at(summary, "pods"), i, stats)
    {
        const char *uid = json_str_or_empty(stats, "podRef", "uid");
        json_object_set_new(gauge, uid, pod_next(json_at(before, uid), stats, elapsed_us));
    }
    return gauge;
}

bool gauge_pod(const json_t *gauge, const char *uid, struct plan_amount *out)
{
    int64_t cpu = json_int_or(-1, gauge, uid, "cpu");
    *out = (struct plan_amount){cpu < 0 ? 0 : cpu, json_int_or(0, gauge, uid, "memory")};
    return cpu >= 0;
}

struct plan_amount gauge_sum(const json_t *gauge)
{
    struct plan_amount sum = {0}, pod;
    const char *uid;
    json_t *unused;
    json_object_foreach((json_t *)gauge, uid, unused)
    {
        gauge_pod(gauge, uid, &pod);
        sum.cpu_milli += pod.cpu_milli;
        sum.memory_mib += pod.memory_mib;
    }
    return sum;
}
