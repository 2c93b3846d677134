/*
 * Computes the replica count at which one metric would meet its target. Pods without reliable data are
 * counted so that they dampen the change. See autoscaler_plan.h.
 */
#include "controller/autoscaling/autoscaler_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/metric.h"
#include "object/pod_resources.h"
#include "object/quantity.h"

#include <sys/param.h>

#define TOLERANCE_MILLI 100
#define WARMING_US                                                                           \
    300000000LL /* so long after its start a pod's use of processors may be that of starting \
                 */
#define FIRST_READY_US 30000000LL /* a pod that became unready so soon after its start never was ready */

typedef __int128 wide;

/* Pods of one sort, and their sums in thousandths. */
struct group {
    int64_t count, used, requested;
};

struct question {
    const struct autoscaler_view *view;
    const json_t *source;
    const char *resource; /* "" for metrics of other things */
    int64_t target;       /* above zero */
    bool in_percent;      /* of requests */
    int64_t replicas;     /* now */
    struct group measured, unready, missing;
};

static int64_t divide_up(wide a, wide b, int64_t max)
{
    return (int64_t)MIN((a + b - 1) / b, max);
}

static bool is_tolerated(const struct question *q, wide level, wide target)
{
    const json_t *given = json_at(q->view->autoscaler, "spec", "behavior",
                                  level > target ? "scaleUp" : "scaleDown", "tolerance");
    int64_t milli = given ? MIN(autoscaler__amount(given), INT32_MAX) : TOLERANCE_MILLI;
    return (level > target ? level - target : target - level) * 1000 <= target * milli;
}

static void put_amount(json_t *current, const char *name, const struct question *q, int64_t milli)
{
    char text[32];
    pod_resources_text(text, strcmp(q->resource, "memory") ? "cpu" : "memory", milli);
    json_set_str(current, name, text);
}

/* ---- metrics of each pod ---- */

static int add_requests(const struct question *q, const json_t *pod, const char *list, int64_t *sum,
                        struct err *err)
{
    const char *only = json_str(q->source, "container");
    size_t i;
    const json_t *container;
    json_array_foreach(json_at(pod, "spec", list), i, container)
    {
        const char *name = json_str_or_empty(container, "name");
        const json_t *request = json_at(container, "resources", "requests", q->resource);
        bool stays =
            !strcmp(list, "containers") || !strcmp(json_str_or_empty(container, "restartPolicy"), "Always");
        if (!stays || (only && strcmp(only, name) != 0))
            continue;
        if (!request)
            return err_set(err, ERR_INVALID, "missing request for %s in container %s of Pod %s", q->resource,
                           name, kube_name(pod));
        *sum = quantity_sum(*sum, autoscaler__amount(request));
    }
    return 0;
}

static int add_pod_requests(const struct question *q, const json_t *pod, int64_t *sum, struct err *err)
{
    const json_t *own = json_at(pod, "spec", "resources", "requests", q->resource);
    if (!own || json_object_get(q->source, "container"))
        return add_requests(q, pod, "containers", sum, err)
                   ?: add_requests(q, pod, "initContainers", sum, err);
    *sum = quantity_sum(*sum, autoscaler__amount(own));
    return 0;
}

static bool is_starting(const json_t *pod, const json_t *sample, int64_t now_us)
{
    const json_t *ready = kube_condition(pod, "Ready");
    int64_t started_us = kube_time(json_str(pod, "status", "startTime"));
    int64_t changed_us = kube_time(json_str(ready, "lastTransitionTime"));
    bool unready = !strcmp(json_str_or_empty(ready, "status"), "False");
    if (!ready || !started_us)
        return true;
    if (now_us < started_us + WARMING_US)
        return unready || json_int_or(0, sample, "since") < changed_us;
    return unready && changed_us < started_us + FIRST_READY_US;
}

static int sort_pods(struct question *q, const json_t *samples, struct err *err)
{
    size_t i;
    const json_t *pod;
    json_array_foreach(q->view->pods, i, pod)
    {
        const char *phase = json_str_or_empty(pod, "status", "phase");
        const json_t *sample = json_object_get(samples, kube_name(pod));
        struct group *group = sample ? &q->measured : &q->missing;
        if (kube_deleting(pod) || !strcmp(phase, "Failed"))
            continue;
        if (!strcmp(phase, "Pending") ||
            (sample && !strcmp(q->resource, "cpu") && is_starting(pod, sample, q->view->now_us)))
            group = &q->unready;
        group->count++;
        group->used = quantity_sum(group->used, json_int_or(0, sample, "milli"));
        if (q->in_percent && add_pod_requests(q, pod, &group->requested, err))
            return err->code;
    }
    return 0;
}

static int64_t level_of(const struct question *q, const struct group *g)
{
    return q->in_percent ? (int64_t)MIN((wide)g->used * 100 / g->requested, INT32_MAX) : g->used / g->count;
}

static void assume(struct group *all, const struct group *more, wide used)
{
    all->count += more->count;
    all->requested = quantity_sum(all->requested, more->requested);
    all->used = (int64_t)MIN(all->used + used, INT64_MAX);
}

/* On the way up unknown pods count as idle, on the way down those without a figure as fully used. */
static int64_t replicas_by_pods(const struct question *q)
{
    struct group all = q->measured;
    int64_t seen = level_of(q, &all);
    bool up = seen > q->target;
    if (up) {
        assume(&all, &q->missing, 0);
        assume(&all, &q->unready, 0);
    } else if (seen < q->target) {
        assume(&all, &q->missing,
               q->in_percent ? (wide)q->missing.requested * MAX(100, q->target) / 100
                             : (wide)q->missing.count * q->target);
    }
    int64_t level = level_of(q, &all), replicas = divide_up((wide)level * all.count, q->target, INT32_MAX);
    if (is_tolerated(q, level, q->target) || up != (level > q->target))
        return q->replicas;
    if (all.count == q->measured.count)
        return replicas;
    return up ? MAX(replicas, q->replicas) : MIN(replicas, q->replicas);
}

static int no_pods(struct err *err)
{
    return err_set(err, ERR_INVALID, "no pods returned by selector while calculating replica count");
}

static int propose_by_pods(struct question *q, const json_t *samples, int64_t *replicas, json_t *current,
                           struct err *err)
{
    int rc = json_array_size(q->view->pods) ? sort_pods(q, samples, err) : no_pods(err);
    if (rc)
        return rc;
    if (!q->measured.count)
        return err_set(err, ERR_INVALID, "did not receive metrics for targeted pods (pods might be unready)");
    if (q->in_percent && !q->measured.requested)
        return err_set(err, ERR_INVALID, "the pods request no %s", q->resource);
    put_amount(current, "averageValue", q, q->measured.used / q->measured.count);
    if (q->in_percent)
        json_set_int(current, "averageUtilization", level_of(q, &q->measured));
    *replicas = replicas_by_pods(q);
    return 0;
}

/* ---- metrics of one thing ---- */

static int propose_by_value(const struct question *q, int64_t total, int64_t *replicas, json_t *current,
                            struct err *err)
{
    size_t i, ready = 0;
    const json_t *pod;
    put_amount(current, "value", q, total);
    if (!q->replicas) {
        *replicas = divide_up(total, q->target, INT32_MAX);
        return 0;
    }
    if (is_tolerated(q, total, q->target))
        return 0;
    json_array_foreach(q->view->pods, i, pod)
    {
        ready += kube_pod_ready(pod) && !strcmp(json_str_or_empty(pod, "status", "phase"), "Running");
    }
    *replicas = divide_up((wide)total * ready, q->target, INT32_MAX);
    return json_array_size(q->view->pods) ? 0 : no_pods(err);
}

static int64_t replicas_by_share(const struct question *q, int64_t total, json_t *current)
{
    int64_t there = MIN(MAX(json_int_or(0, q->view->scale, "status", "replicas"), 1), INT32_MAX);
    put_amount(current, "averageValue", q, divide_up(total, there, INT64_MAX));
    return is_tolerated(q, total, (wide)q->target * there) ? there : divide_up(total, q->target, INT32_MAX);
}

int autoscaler__propose(const struct autoscaler_view *view, size_t index, int64_t *replicas, json_t *current,
                        struct err *err)
{
    const json_t *metric = json_array_get(json_at(view->autoscaler, "spec", "metrics"), index);
    const json_t *answer = json_array_get(view->answers, index), *source = metric_source(metric);
    const char *measure = metric_measure(metric);
    struct question q = {.view = view,
                         .source = source,
                         .resource = json_str_or_empty(source, "name"),
                         .target = autoscaler__amount(json_at(source, "target", measure)),
                         .in_percent = !strcmp(measure, "averageUtilization"),
                         .replicas = json_int_or(0, view->scale, "spec", "replicas")};
    *replicas = q.replicas;
    if (!q.target)
        return err_set(err, ERR_INVALID, "the metric has no target");
    if (!json_array_size(json_object_get(answer, "items")))
        return err_set(err, ERR_UNAVAILABLE, "unable to get %s %s: %s",
                       *q.resource ? "metrics for resource" : "metric",
                       *q.resource ? q.resource : json_str_or_empty(source, "metric", "name"),
                       json_string_value(answer) ?: "no metrics returned");
    if (metric_type_of(metric) != METRIC_OBJECT && metric_type_of(metric) != METRIC_EXTERNAL) {
        json_auto_t *samples = autoscaler__samples(metric, answer, kube_namespace(view->autoscaler));
        return propose_by_pods(&q, samples, replicas, current, err);
    }
    if (!strcmp(measure, "value"))
        return propose_by_value(&q, autoscaler__total(answer), replicas, current, err);
    *replicas = replicas_by_share(&q, autoscaler__total(answer), current);
    return 0;
}
