/*
 * Scaling behavior: limits a proposed change by spec.behavior, or by the older rules if that is not set. See
 * autoscaler_plan.h.
 */
#include "controller/autoscaling/autoscaler_plan.h"

#include "codec/json.h"

#include <sys/param.h>

#define DOWN_WINDOW_S 300
#define KEPT_S 3600 /* the longest window */

/* An entry of the history is [time, value]. */
static bool is_within(const struct autoscaler_view *view, const json_t *entry, int64_t seconds)
{
    return json_integer_value(json_array_get(entry, 0)) > view->mono_us - seconds * 1000000;
}

static int64_t value_of(const json_t *entry)
{
    return json_integer_value(json_array_get(entry, 1));
}

void autoscaler__remember(const struct autoscaler_view *view, const char *list, int64_t value)
{
    json_t *entries = json_array_ensure(view->history, list);
    for (size_t i = json_array_size(entries); i-- > 0;) {
        const json_t *entry = json_array_get(entries, i);
        bool repeated = !strcmp(list, "proposals") && value_of(entry) == value; /* the newest says it all */
        if (repeated || !is_within(view, entry, KEPT_S))
            json_array_remove(entries, i);
    }
    json_array_append_new(entries, json_pack("[II]", (json_int_t)view->mono_us, (json_int_t)value));
}

/* As far as all proposals of the window agree. */
static int64_t stabilize(const struct autoscaler_view *view, int64_t now, int64_t proposed)
{
    const json_t *behavior = json_at(view->autoscaler, "spec", "behavior"), *entry;
    int64_t up_s = json_int_or(0, behavior, "scaleUp", "stabilizationWindowSeconds");
    int64_t down_s = json_int_or(DOWN_WINDOW_S, behavior, "scaleDown", "stabilizationWindowSeconds");
    int64_t lowest = proposed, highest = proposed;
    size_t i;
    json_array_foreach(json_object_get(view->history, "proposals"), i, entry)
    {
        if (is_within(view, entry, up_s))
            lowest = MIN(lowest, value_of(entry));
        if (is_within(view, entry, down_s))
            highest = MAX(highest, value_of(entry));
    }
    return behavior ? MIN(MAX(now, lowest), highest) : highest;
}

/* By how many replicas one policy lets them still change; sign is the direction. */
static int64_t room_by(const struct autoscaler_view *view, const json_t *policy, int64_t now, int sign)
{
    int64_t before = now, step = json_int_or(0, policy, "value");
    size_t i;
    const json_t *entry;
    json_array_foreach(json_object_get(view->history, "changes"), i, entry)
    {
        if (is_within(view, entry, json_int_or(0, policy, "periodSeconds")))
            before -= value_of(entry);
    }
    before = MIN(MAX(before, 0), INT32_MAX);
    if (!strcmp(json_str_or_empty(policy, "type"), "Percent"))
        step = (before * step + 99) / 100;
    return MAX(step - sign * (now - before), 0);
}

static int64_t farthest(const struct autoscaler_view *view, int64_t now, int sign)
{
    const json_t *rules = json_at(view->autoscaler, "spec", "behavior", sign > 0 ? "scaleUp" : "scaleDown"),
                 *policy;
    const char *select = json_str_or_empty(rules, "selectPolicy");
    int64_t room = 0;
    size_t i;
    if (!rules)
        return sign > 0 ? MAX(2 * now, 4) : 0;
    if (!strcmp(select, "Disabled"))
        return now;
    json_array_foreach(json_object_get(rules, "policies"), i, policy)
    {
        int64_t own = room_by(view, policy, now, sign);
        room = i && !strcmp(select, "Min") ? MIN(room, own) : MAX(room, own);
    }
    /* A percentage of no replicas would leave it there. */
    return now + sign * MAX(room, !now);
}

static int64_t limit(struct autoscaler_plan *plan, const struct autoscaler_view *view, int64_t now,
                     int64_t wanted)
{
    bool up = wanted > now;
    int sign = up ? 1 : -1;
    int64_t bound = json_int_or(1, view->autoscaler, "spec", up ? "maxReplicas" : "minReplicas");
    int64_t reach = farthest(view, now, sign);
    if (sign * reach < sign * bound && sign * reach < sign * wanted) {
        autoscaler_condition(plan, "ScalingLimited", true, up ? "ScaleUpLimit" : "ScaleDownLimit",
                             "the desired replica count is %s faster than the maximum scale rate",
                             up ? "increasing" : "decreasing");
        return reach;
    }
    if (sign * bound < sign * wanted) {
        autoscaler_condition(plan, "ScalingLimited", true, up ? "TooManyReplicas" : "TooFewReplicas",
                             "the desired replica count is %s replica count",
                             up ? "more than the maximum" : "less than the minimum");
        return bound;
    }
    autoscaler_condition(plan, "ScalingLimited", false, "DesiredWithinRange",
                         "the desired count is within the acceptable range");
    return wanted;
}

int64_t autoscaler__pace(struct autoscaler_plan *plan, const struct autoscaler_view *view, int64_t proposed)
{
    int64_t now = json_int_or(0, view->scale, "spec", "replicas"), stable = stabilize(view, now, proposed);
    bool lower = stable < proposed;
    autoscaler__remember(view, "proposals", proposed);
    if (stable == proposed)
        autoscaler_condition(plan, "AbleToScale", true, "ReadyForNewScale",
                             "recommended size matches current size");
    else
        autoscaler_condition(
            plan, "AbleToScale", true, lower ? "ScaleUpStabilized" : "ScaleDownStabilized",
            "recent recommendations were %s than current one, applying the %s recent recommendation",
            lower ? "lower" : "higher", lower ? "lowest" : "highest");
    return limit(plan, view, now, stable);
}
