/* See pressure_plan.h. */
#include "kubelet/eviction/pressure_plan.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/static_pod_plan.h"
#include "object/quantity.h"

#include <string.h>

#define CRITICAL_PRIORITY 2000000000
#define ALL_MILLI 100000

static bool parse_value(struct pressure_threshold *out, char *text)
{
    char *percent = strchr(text, '%');
    *out = (struct pressure_threshold){INT64_MAX, ALL_MILLI};
    if (!percent)
        return quantity_value(text, &out->amount) && out->amount >= 0;
    *percent = '\0';
    return !percent[1] && quantity_milli(text, &out->percent_milli) && out->percent_milli >= 0 &&
           out->percent_milli < ALL_MILLI;
}

static bool parse_item(struct pressure_threshold out[PRESSURE_SIGNALS], const char *item)
{
    static const char *const signals[PRESSURE_SIGNALS] = {"memory.available<",  "pid.available<",
                                                          "nodefs.available<",  "nodefs.inodesFree<",
                                                          "imagefs.available<", "imagefs.inodesFree<"};
    mem_auto char *copy = mem_strdup(item);
    for (int kind = 0; kind < PRESSURE_SIGNALS; kind++)
        if (!strncmp(item, signals[kind], strlen(signals[kind])))
            return parse_value(&out[kind], copy + strlen(signals[kind]));
    return false;
}

int pressure_parse(struct pressure_threshold out[PRESSURE_SIGNALS], const char *text, struct err *err)
{
    mem_auto char *items = mem_strdup(text ? text : "");
    char *rest = NULL;
    /* Kubernetes' 100Mi would be much of a small board. */
    out[PRESSURE_MEMORY] = (struct pressure_threshold){100 << 20, 5000};
    out[PRESSURE_PIDS] = (struct pressure_threshold){INT64_MAX, 5000};
    out[PRESSURE_NODE_FS] = out[PRESSURE_NODE_FS + 1] = (struct pressure_threshold){INT64_MAX, 5000};
    out[PRESSURE_IMAGE_FS] = out[PRESSURE_IMAGE_FS + 1] = (struct pressure_threshold){0, 0};
    for (const char *item = strtok_r(items, ",", &rest); item; item = strtok_r(NULL, ",", &rest))
        if (!parse_item(out, item))
            return err_set(err, ERR_INVALID,
                           "\"%s\" is not a threshold such as memory.available<100Mi or pid.available<5%%",
                           item);
    return 0;
}

int64_t pressure_least(const struct pressure_threshold *threshold, int64_t capacity)
{
    int64_t share = (int64_t)((__int128)capacity * threshold->percent_milli / ALL_MILLI);
    return share < threshold->amount ? share : threshold->amount;
}

static int64_t priority_of(const json_t *pod)
{
    return json_int_or(0, pod, "spec", "priority");
}

bool pressure_is_worse(struct pressure_rank x, struct pressure_rank y)
{
    if (priority_of(x.pod) >= CRITICAL_PRIORITY || static_pod_file(x.pod))
        return false;
    if (!y.pod)
        return true;
    if ((x.beyond > 0) != (y.beyond > 0))
        return x.beyond > 0;
    if (priority_of(x.pod) != priority_of(y.pod))
        return priority_of(x.pod) < priority_of(y.pod);
    return x.beyond > y.beyond;
}
