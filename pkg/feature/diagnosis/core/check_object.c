/* Checks of what any object can have wrong, and of claims. See checks.h. */
#include "diagnosis/core/checks.h"

#include "health/problem.h"

/* A claim that waits for its first pod has neither a warning nor a provisioner at work. */
static bool check_provisioning(struct finding *f, const json_t *claim)
{
    const json_t *event = graph_event(f->g, claim, NULL, "") ?: graph_event(f->g, claim, "FailedBinding", "");
    json_each (ref, object_refs(f->g, claim))
        if (!(json_is("StorageClass", ref, "kind") && json_at(claim, "spec", "volumeName")) &&
            check_reference(f, claim, ref))
            return true;
    if (!event &&
        graph_age(f->g, graph_event_first(graph_event(f->g, claim, "ExternalProvisioning", ""))) > MINUTE_US)
        event = graph_event(f->g, claim, "ExternalProvisioning", "");
    return event && finding_cause(f, "VolumeUnavailable", claim, "gets no volume: %s",
                                  json_str_or_empty(event, "message"));
}

/* The node repeats its Event every half hour. */
#define DAMAGE_LASTS_US (35 * MINUTE_US)

static bool check_damage(struct finding *f, const json_t *claim)
{
    const json_t *event = graph_event(f->g, claim, "VolumeDamaged", "");
    int64_t last_us = graph_event_last(event);
    if (!event || graph_age(f->g, last_us) > DAMAGE_LASTS_US ||
        graph_event_last(graph_event(f->g, claim, "VolumeRepaired", "")) > last_us)
        return false;
    f->since_us = graph_event_first(event);
    f->hint = graph_text(f->g, "%s", json_str_or_empty(event, "message"));
    return finding_cause(f, "VolumeUnavailable", claim, "has a damaged file system");
}

bool check_claim(struct finding *f, const json_t *claim)
{
    const json_t *volume =
        graph_ref(f->g, "PersistentVolume", "", json_str_or_empty(claim, "spec", "volumeName"));
    if (json_is("Lost", claim, "status", "phase"))
        return check_missing(f, volume) ? finding_effect(f, claim, "has lost its volume")
                                        : finding_cause(f, "VolumeUnavailable", claim, "has lost its volume");
    if (check_damage(f, claim))
        return true;
    if (!json_is("Pending", claim, "status", "phase") || graph_age(f->g, kube_created(claim)) < SETTLE_US ||
        !check_provisioning(f, claim))
        return false;
    f->since_us = kube_created(claim);
    f->hint = hint_unsuitable_volume(f->g, claim) ?: f->hint;
    if (!f->change)
        blame_fields(f, claim, "spec", blame_before(f->since_us));
    return f->steps[0].object == claim || finding_effect(f, claim, "is not bound");
}

static bool check_finalizers(struct finding *f, const json_t *object)
{
    const char *finalizer = json_string_value(json_array_get(json_at(object, "metadata", "finalizers"), 0));
    int64_t deleted_us = json_time(object, "metadata", "deletionTimestamp");
    const json_t *remaining = graph_condition(object, "NamespaceFinalizersRemaining", "True")
                                  ?: graph_condition(object, "NamespaceDeletionDiscoveryFailure", "True");
    if (!deleted_us || graph_age(f->g, deleted_us) < MINUTE_US || (!finalizer && !remaining))
        return false;
    f->since_us = deleted_us;
    f->warning = true;
    blame_deletion(f, object);
    if (finalizer)
        finding_field(f, object, "metadata.finalizers");
    json_each (pod, json_is("PersistentVolumeClaim", object, "kind")
                        ? graph_list(f->g, "Pod", kube_namespace(object))
                        : NULL)
        json_each (ref, object_refs_inputs(f->g, pod))
            if (object_refs_target(f->g, pod, ref) == object)
                f->hint = graph_text(f->g, "%s still uses it", graph_label(f->g, pod));
    if (remaining)
        return finding_cause(f, "StuckDeleting", object, "cannot finish its deletion: %s",
                             json_str_or_empty(remaining, "message"));
    return finding_cause(f, "StuckDeleting", object, "is being deleted, and waits for the finalizer %s",
                         finalizer);
}

/* A pod is deleted only when its node has confirmed that it has stopped. */
static bool check_terminating_namespace(struct finding *f, const json_t *object)
{
    int64_t deleted_us = json_time(object, "metadata", "deletionTimestamp");
    if (!json_is("Namespace", object, "kind") || !deleted_us || graph_age(f->g, deleted_us) < MINUTE_US)
        return false;
    json_each (pod, graph_list(f->g, "Pod", kube_name(object)))
        if (check_node_down(f, graph_node_of(f->g, pod)))
            return finding_effect(f, pod, "is on that node, and keeps its namespace from being deleted");
    return false;
}

bool check_health_problem(struct finding *f, const json_t *object, json_t *problems)
{
    const json_t *problem;
    const char *key;
    json_object_foreach(problems, key, problem)
    {
        enum problem_reason reason = problem_reason_named(json_str_or_empty(problem, "reason"));
        if (reason == PROBLEM_NODE_AWAY || reason == PROBLEM_PROGRAM_REFUSED)
            continue; /* they have checks of their own */
        finding_set_cause(f, json_str_or_empty(problem, "reason"), object, "");
        f->steps[0].message = graph_text(f->g, "%s. %s", json_str_or_empty(problem, "title"),
                                         json_str_or_empty(problem, "detail"));
        f->warning = true;
        return true;
    }
    return false;
}

/* The health checks whose problems are their own causes. */
static bool check_health(struct finding *f, const json_t *object)
{
    static const char *const resources[][2] = {{"Node", "nodes"},
                                               {"Service", "services"},
                                               {"ConfigMap", "configmaps"},
                                               {"PersistentVolume", "persistentvolumes"},
                                               {"PersistentVolumeClaim", "persistentvolumeclaims"}};
    json_auto_t *problems = json_object();
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        for (const struct problem_judge *judge = problem_judges;
             json_is(resources[i][0], object, "kind") && judge->resource; judge++)
            if (!strcmp(judge->resource, resources[i][1]) &&
                (!judge->name || !strcmp(judge->name, kube_name(object))))
                judge->judge(problems, object, f->g->facts->now_us);
    return json_object_size(problems) && graph_age(f->g, kube_created(object)) > SETTLE_US &&
           check_health_problem(f, object, graph_keep(f->g, json_incref(problems)));
}

bool check_any_object(struct finding *f, const json_t *object)
{
    if (!check_terminating_namespace(f, object) && !check_finalizers(f, object) && !check_health(f, object))
        return false;
    if (problem_reason_named(f->reason) == PROBLEM_LOAD_BALANCER_PENDING &&
        blame_fields(f, object, "spec/type spec/ports/*/port spec/loadBalancerIP", BLAME_ANY_TIME))
        f->since_us = blame_time(f->change);
    return true;
}
