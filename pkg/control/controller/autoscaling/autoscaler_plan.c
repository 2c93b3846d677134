/* See autoscaler_plan.h. */
#include "controller/autoscaling/autoscaler_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/metric.h"

#define NEWS_PARTS 20
#define SCALED_TO_ZERO "ScaledToZero"

void autoscaler_plan_init(struct autoscaler_plan *plan, const struct autoscaler_view *view)
{
    *plan = (struct autoscaler_plan){.status = json_deep_copy(json_object_get(view->autoscaler, "status"))
                                                   ?: json_object(),
                                     .before = view->autoscaler,
                                     .warnings = json_array(),
                                     .now_us = view->now_us};
}

void autoscaler_plan_free(struct autoscaler_plan *plan)
{
    json_decref(plan->status);
    json_decref(plan->warnings);
    buf_free(&plan->reason);
}

void autoscaler_condition(struct autoscaler_plan *plan, const char *type, bool holds, const char *reason,
                          const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_auto_t *message = json_vsprintf(format, args);
    va_end(args);
    const struct condition wanted = {type, holds, reason, json_string_value(message)};
    condition_replace(plan->status, condition_new(kube_condition(plan->before, type), &wanted, plan->now_us));
}

void autoscaler_warn(struct autoscaler_plan *plan, const char *reason, const char *message)
{
    json_array_append_new(plan->warnings, json_pack("[ss]", reason, message));
}

static bool owns_zero(const struct autoscaler_plan *plan)
{
    return !strcmp(kube_condition_status(plan->before, SCALED_TO_ZERO), "True");
}

/* The condition is stored one evaluation before the target goes to zero: without it that would stay there. */
static void decide(struct autoscaler_plan *plan, int64_t now, int64_t replicas)
{
    if (now && !replicas && !owns_zero(plan)) {
        autoscaler_condition(plan, SCALED_TO_ZERO, true, SCALED_TO_ZERO,
                             "the autoscaler scales the target to zero");
        replicas = now;
    } else if (now && replicas && owns_zero(plan)) {
        autoscaler_condition(plan, SCALED_TO_ZERO, false, "NotScaledToZero", "the target has replicas again");
    }
    plan->replicas = replicas;
    plan->rescale = replicas != now;
    if (!plan->rescale)
        json_set_int(plan->status, "desiredReplicas", replicas);
}

bool autoscaler_plan_bounds(struct autoscaler_plan *plan, const struct autoscaler_view *view)
{
    int64_t now = json_int_or(0, view->scale, "spec", "replicas");
    int64_t min = json_int_or(1, view->autoscaler, "spec", "minReplicas");
    int64_t max = json_int_or(1, view->autoscaler, "spec", "maxReplicas");
    autoscaler_condition(plan, "AbleToScale", true, "SucceededGetScale",
                         "the HPA controller was able to get the target's current scale");
    json_set_int(plan->status, "currentReplicas", now);
    json_object_del(plan->status, "currentMetrics");
    /* Who knows no past, as after a restart or when the work has moved, waits a whole window. */
    if (!json_object_get(view->history, "proposals"))
        autoscaler__remember(view, "proposals", now);
    bool paused = !now && !owns_zero(plan); /* by somebody else */
    if (now >= min && now <= max && !paused)
        return false;
    if (paused)
        autoscaler_condition(plan, "ScalingActive", false, "ScalingDisabled",
                             "scaling is disabled since the replica count of the target is zero");
    buf_printf(&plan->reason, "Current number of replicas %s",
               now > max ? "above Spec.MaxReplicas" : "below Spec.MinReplicas");
    decide(plan, now, now > max ? max : paused ? 0 : min);
    return true;
}

/* ---- by metrics ---- */

struct tally {
    int64_t replicas;      /* the most that one asks for */
    const json_t *leading; /* which one; NULL: none could be read */
    size_t failed;
    const json_t *first_failure; /* among the warnings */
};

static char *describe(const json_t *metric)
{
    const json_t *source = metric_source(metric);
    enum metric_type type = metric_type_of(metric);
    if (type != METRIC_RESOURCE && type != METRIC_CONTAINER)
        return mem_printf("%s metric %s", json_str(source, "describedObject", "kind") ?: metric_members[type],
                          json_str_or_empty(source, "metric", "name"));
    if (!strcmp(metric_measure(metric), "averageValue"))
        return mem_printf("%s resource", json_str_or_empty(source, "name"));
    return mem_printf("%s %sresource utilization (percentage of request)", json_str_or_empty(source, "name"),
                      type == METRIC_CONTAINER ? "container " : "");
}

/* Returns its entry of status.currentMetrics. */
static json_t *count_metric(struct autoscaler_plan *plan, const struct autoscaler_view *view, size_t index,
                            struct tally *tally)
{
    const json_t *metric = json_array_get(json_at(view->autoscaler, "spec", "metrics"), index);
    const char *type = json_str_or_empty(metric, "type"), *resource = json_str(metric_source(metric), "name");
    json_auto_t *current = json_object();
    struct err err = {0};
    int64_t replicas = 0;
    if (autoscaler__propose(view, index, &replicas, current, &err)) {
        mem_auto char *reason = mem_printf("FailedGet%sMetric", type);
        if (resource)
            err_wrap(&err, "failed to get %s %s", resource,
                     strcmp(metric_measure(metric), "averageValue") ? "utilization" : "usage");
        autoscaler_warn(plan, reason, err.message);
        if (!tally->failed++)
            tally->first_failure = json_array_get(plan->warnings, json_array_size(plan->warnings) - 1);
        return json_pack("{ss}", "type", "");
    }
    if (!tally->leading || replicas > tally->replicas) {
        tally->leading = metric;
        tally->replicas = replicas;
    }
    json_t *reading = json_deep_copy(metric);
    json_object_del(metric_source(reading), "target");
    json_object_set(metric_source(reading), "current", current);
    return reading;
}

static void give_up(struct autoscaler_plan *plan, const struct tally *tally, size_t count)
{
    const char *why = json_or_empty_(json_array_get(tally->first_failure, 1));
    mem_auto char *all =
        mem_printf("invalid metrics (%zu invalid out of %zu), first error is: %s", tally->failed, count, why);
    autoscaler_condition(plan, "ScalingActive", false,
                         json_or_empty_(json_array_get(tally->first_failure, 0)),
                         "the HPA was unable to compute the replica count: %s", why);
    autoscaler_warn(plan, "FailedComputeMetricsReplicas", all);
}

void autoscaler_plan_metrics(struct autoscaler_plan *plan, const struct autoscaler_view *view)
{
    int64_t now = json_int_or(0, view->scale, "spec", "replicas");
    size_t count = json_array_size(json_at(view->autoscaler, "spec", "metrics"));
    struct tally tally = {0};
    for (size_t i = 0; i < count; i++)
        json_array_append_new(json_array_ensure(plan->status, "currentMetrics"),
                              count_metric(plan, view, i, &tally));
    /* A metric that is not known might want the replicas that the others would give up. */
    if (!tally.leading || (tally.failed && tally.replicas < now)) {
        give_up(plan, &tally, count);
        return;
    }
    mem_auto char *leading = describe(tally.leading);
    autoscaler_condition(plan, "ScalingActive", true, "ValidMetricFound",
                         "the HPA was able to successfully calculate a replica count from %s", leading);
    decide(plan, now, autoscaler__pace(plan, view, tally.replicas));
    if (plan->replicas > now)
        buf_printf(&plan->reason, "%s above target", leading);
    else
        buf_puts(&plan->reason, "All metrics below target");
}

void autoscaler_plan_done(struct autoscaler_plan *plan, const struct autoscaler_view *view)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, view->now_us / 1000000);
    json_set_str(plan->status, "lastScaleTime", now);
    json_set_int(plan->status, "desiredReplicas", plan->replicas);
    autoscaler_condition(plan, "AbleToScale", true, "SucceededRescale",
                         "the HPA controller was able to update the target scale to %lld",
                         (long long)plan->replicas);
    autoscaler__remember(view, "changes", plan->replicas - json_int_or(0, view->scale, "spec", "replicas"));
}

bool autoscaler_status_is_news(const json_t *autoscaler, const json_t *status)
{
    json_auto_t *old = json_deep_copy(json_object_get(autoscaler, "status"));
    size_t i;
    const json_t *metric;
    json_array_foreach(json_at(autoscaler, "spec", "metrics"), i, metric)
    {
        const char *measure = metric_measure(metric);
        json_t *before = metric_source(json_array_get(json_object_get(old, "currentMetrics"), i));
        json_t *after = metric_source(json_array_get(json_object_get(status, "currentMetrics"), i));
        const json_t *was = json_at(before, "current", measure), *is = json_at(after, "current", measure);
        int64_t little = autoscaler__amount(json_at(metric_source(metric), "target", measure)) / NEWS_PARTS;
        if (was && is && llabs(autoscaler__amount(was) - autoscaler__amount(is)) <= little)
            json_object_set(before, "current", json_object_get(after, "current"));
    }
    return !kube_equal(old, status);
}
