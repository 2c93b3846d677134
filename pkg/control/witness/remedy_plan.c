/* See remedy_plan.h. */
#include "witness/remedy_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/objective.h"
#include "scheduler/forecast.h"

#include <string.h>

bool remedy_is_due(const json_t *objective, int64_t now_us)
{
    const json_t *on_breach = json_at(objective, "spec", "onBreach");
    struct objective_breach breaches[OBJECTIVE_BREACHES_MAX];
    size_t count = objective_breaches(objective, breaches);
    if (!count || breaches[count - 1].end_us || !strcmp(json_str(on_breach, "action") ?: "Event", "Event"))
        return false;
    int64_t last_us = kube_time(json_str_or_empty(objective, "status", "lastActionTime"));
    return (now_us - breaches[count - 1].start_us) / 1000000 >= json_int_or(0, on_breach, "afterSeconds") &&
           (now_us - last_us) / 1000000 >= json_int_or(0, on_breach, "cooldownSeconds");
}

const json_t *remedy_failing_pod(const json_t *pods, const char *suspect)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        if (kube_pod_active(pod) && json_at(pod, "spec", "nodeName") &&
            (suspect ? !strcmp(kube_name(pod), suspect) : !kube_pod_ready(pod)))
            return pod;
    }
    return NULL;
}

/* A remedy must not evict other pods. */
static json_t *unbound_copy(const json_t *pod)
{
    json_t *copy = json_deep_copy(pod), *spec = json_at(copy, "spec");
    json_object_del(copy, "status");
    json_object_del(spec, "nodeName");
    json_object_del(spec, "volumes");
    json_set_str(spec, "preemptionPolicy", "Never");
    return copy;
}

static int place(struct snapshot *world, const json_t *pods, json_t *outcomes, struct err *err)
{
    forecast_place(world, pods, outcomes);
    for (size_t i = 0; i < json_array_size(outcomes); i++) {
        const char *reason = json_str(json_array_get(outcomes, i), "reason");
        if (reason)
            return err_set(err, ERR_CONFLICT, "it would not fit: %s", reason);
    }
    return 0;
}

/* Volumes migrate with the pod; the admission of the Move refuses those that cannot. */
int remedy_plan_move(struct snapshot *world, const json_t *pod, json_t **move, struct err *err)
{
    json_auto_t *pods = json_pack("[o]", unbound_copy(pod)), *outcomes = json_array();
    json_auto_t *source =
        json_deep_copy(snapshot_get(world, "nodes", NULL, json_str_or_empty(pod, "spec", "nodeName")));
    forecast_remove(world, pod);
    if (source)
        snapshot_remove(world, "nodes", source);
    if (place(world, pods, outcomes, err))
        return err->code;
    *move = json_pack("{ss ss s{ss} s{ss ss}}", "apiVersion", "katena.io/v1alpha1", "kind", "Move",
                      "metadata", "generateName", "breach-", "spec", "pod", kube_name(pod), "node",
                      json_str_or_empty(json_array_get(outcomes, 0), "node"));
    return 0;
}

static bool is_autoscaled(const json_t *workload, const json_t *autoscalers)
{
    for (size_t i = 0; i < json_array_size(autoscalers); i++) {
        const json_t *target = json_at(json_array_get(autoscalers, i), "spec", "scaleTargetRef");
        if (json_equal(json_at(target, "kind"), json_at(workload, "kind")) &&
            !strcmp(json_str_or_empty(target, "name"), kube_name(workload)))
            return true;
    }
    return false;
}

int remedy_check_scale(const json_t *objective, const json_t *workload, const json_t *autoscalers,
                       struct err *err)
{
    int64_t replicas = json_int_or(1, workload, "spec", "replicas") + 1;
    if (replicas > json_int_or(0, objective, "spec", "onBreach", "maxReplicas"))
        return err_set(err, ERR_CONFLICT, "spec.onBreach.maxReplicas is reached");
    if (replicas == 1)
        return err_set(err, ERR_CONFLICT, "the workload was scaled to zero");
    if (is_autoscaled(workload, autoscalers))
        return err_set(err, ERR_CONFLICT, "a HorizontalPodAutoscaler scales the workload");
    return 0;
}

int remedy_plan_scale(struct snapshot *world, const json_t *workload, const json_t *pod, json_t **patch,
                      struct err *err)
{
    int64_t replicas = json_int_or(1, workload, "spec", "replicas") + 1;
    /* The pod has what admission has added to the template, such as default requests. */
    const json_t *template = json_at(workload, "spec", "template", "spec");
    json_auto_t *larger = json_deep_copy(workload), *sample = unbound_copy(pod), *outcomes = json_array();
    json_object_set(json_at(sample, "spec"), "volumes", json_at(template, "volumes"));
    json_object_set(json_at(sample, "spec"), "nodeName", json_at(template, "nodeName"));
    json_set_int(json_at(larger, "spec"), "replicas", replicas);
    json_auto_t *pods = forecast_pods_of(world, larger, sample, (size_t)replicas);
    if (place(world, pods, outcomes, err))
        return err->code;
    *patch = json_pack("[{ss ss sI} {ss ss sI}]", "op", "test", "path", "/spec/replicas", "value",
                       (json_int_t)replicas - 1, "op", "replace", "path", "/spec/replicas", "value",
                       (json_int_t)replicas);
    return 0;
}
