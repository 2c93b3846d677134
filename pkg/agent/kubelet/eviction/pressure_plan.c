/* See pressure_plan.h. */
#include "kubelet/eviction/pressure_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "kubelet/static_pod_plan.h"
#include "object/quantity.h"

#include <string.h>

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

static const char *const signals[PRESSURE_SIGNALS] = {"memory.available",  "pid.available",
                                                      "nodefs.available",  "nodefs.inodesFree",
                                                      "imagefs.available", "imagefs.inodesFree"};

/* Splits "SIGNAL<VALUE" at that separator. Returns the signal, or -1. */
static int split_item(char *item, char separator, char **value)
{
    for (int kind = 0; kind < PRESSURE_SIGNALS; kind++) {
        size_t len = strlen(signals[kind]);
        if (!strncmp(item, signals[kind], len) && item[len] == separator) {
            *value = item + len + 1;
            return kind;
        }
    }
    return -1;
}

static int parse_thresholds(struct pressure_threshold out[PRESSURE_SIGNALS], const char *text,
                            struct err *err)
{
    mem_auto char *items = mem_strdup(text ? text : "");
    char *rest = NULL, *value;
    for (const char *item = strtok_r(items, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest)) {
        mem_auto char *copy = mem_strdup(item);
        int kind = split_item(copy, '<', &value);
        if (kind < 0 || !parse_value(&out[kind], value))
            return err_set(err, ERR_INVALID,
                           "\"%s\" is not a threshold such as memory.available<100Mi or pid.available<5%%",
                           item);
    }
    return 0;
}

int pressure_parse(struct pressure_threshold out[PRESSURE_SIGNALS], const char *text, struct err *err)
{
    /* Kubernetes' 100Mi would be much of a small board. */
    out[PRESSURE_MEMORY] = (struct pressure_threshold){100 << 20, 5000};
    out[PRESSURE_PIDS] = (struct pressure_threshold){INT64_MAX, 5000};
    out[PRESSURE_NODE_FS] = out[PRESSURE_NODE_FS + 1] = (struct pressure_threshold){INT64_MAX, 5000};
    out[PRESSURE_IMAGE_FS] = out[PRESSURE_IMAGE_FS + 1] = (struct pressure_threshold){0, 0};
    return parse_thresholds(out, text, err);
}

int pressure_soft_parse(struct pressure_soft *out, const char *thresholds, const char *periods,
                        struct err *err)
{
    mem_auto char *items = mem_strdup(periods ? periods : "");
    char *rest = NULL, *value;
    bool has_period[PRESSURE_SIGNALS] = {false};
    *out = (struct pressure_soft){0};
    if (parse_thresholds(out->least, thresholds, err))
        return ERR_INVALID;
    for (char *item = strtok_r(items, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest)) {
        int kind = split_item(item, '=', &value);
        if (kind < 0 || !timefmt_duration(value, &out->grace_us[kind]))
            return err_set(err, ERR_INVALID, "\"%s\" is not a grace period such as memory.available=1m30s",
                           item);
        has_period[kind] = true;
    }
    for (int kind = 0; kind < PRESSURE_SIGNALS; kind++)
        if (out->least[kind].amount && !has_period[kind])
            return err_set(err, ERR_INVALID, "%s needs a period in eviction-soft-grace-period",
                           signals[kind]);
    return 0;
}

enum pressure_level pressure_soft_observe(struct pressure_soft *soft, int signal, int64_t available,
                                          int64_t capacity, int64_t now_us)
{
    int64_t *since_us = &soft->since_us[signal];
    if (available >= pressure_least(&soft->least[signal], capacity)) {
        *since_us = 0;
        return PRESSURE_NONE;
    }
    *since_us = *since_us ?: now_us;
    return now_us - *since_us >= soft->grace_us[signal] ? PRESSURE_OVERDUE : PRESSURE_CROSSED;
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
