/* Checks of what any object can have wrong, and of claims. See checks.h. */
#include "diagnosis/core/checks.h"

#include "health/problem.h"

bool check_missing(struct finding *f, const json_t *ref)
{
    if (!graph_is_missing(f->g, ref))
        return false;
    if (blame_deletion(f, ref))
        f->since_us = blame_time(f->change);
    return finding_cause(f, "MissingObject", ref, "does not exist");
}

/* A claim that waits for its first pod has neither a warning nor a provisioner at work. */
static bool check_provisioning(struct finding *f, const json_t *claim)
{
    const char *class = json_str(claim, "spec", "storageClassName");
    const json_t *event = graph_event(f->g, claim, NULL, "") ?: graph_event(f->g, claim, "FailedBinding", "");
    if (class && check_missing(f, graph_ref(f->g, "StorageClass", "", class)))
        return true;
    if (!event &&
        graph_age(f->g, graph_event_first(graph_event(f->g, claim, "ExternalProvisioning", ""))) > START_US)
        event = graph_event(f->g, claim, "ExternalProvisioning", "");
    return event && finding_cause(f, "VolumeUnavailable", claim, "gets no volume: %s",
                                  json_str_or_empty(event, "message"));
}

bool check_claim(struct finding *f, const json_t *claim)
{
    const json_t *volume =
        graph_ref(f->g, "PersistentVolume", "", json_str_or_empty(claim, "spec", "volumeName"));
    if (json_is("Lost", claim, "status", "phase"))
        return check_missing(f, volume) ? finding_effect(f, claim, "has lost its volume")
                                        : finding_cause(f, "VolumeUnavailable", claim, "has lost its volume");
    if (!json_is("Pending", claim, "status", "phase") || graph_age(f->g, kube_created(claim)) < SETTLE_US ||
        !(check_missing(f, volume) || check_provisioning(f, claim)))
        return false;
    f->since_us = kube_created(claim);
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
    if (remaining)
        return finding_cause(f, "StuckDeleting", object, "cannot finish its deletion: %s",
                             json_str_or_empty(remaining, "message"));
    return finding_cause(f, "StuckDeleting", object, "is being deleted, and waits for the finalizer %s",
                         finalizer);
}

/* The convention of custom resources and APIServices. Pods, workloads and nodes have checks of their own. */
static bool check_conditions(struct finding *f, const json_t *object)
{
    const json_t *condition =
        graph_condition(object, "Ready", "False") ?: graph_condition(object, "Available", "False");
    int64_t since_us = json_time(condition, "lastTransitionTime");
    if (!condition || !strchr(json_str_or_empty(object, "apiVersion"), '.') ||
        (object != f->target && graph_age(f->g, since_us) < START_US))
        return false;
    f->since_us = since_us;
    return finding_cause(f, "ConditionFalse", object, "is not %s: %s", json_str_or_empty(condition, "type"),
                         json_str(condition, "message") ?: json_str_or_empty(condition, "reason"));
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
    if (!check_finalizers(f, object) && !check_conditions(f, object) && !check_health(f, object))
        return false;
    if (problem_reason_named(f->reason) == PROBLEM_LOAD_BALANCER_PENDING &&
        blame_fields(f, object, "spec/type spec/ports/*/port spec/loadBalancerIP", BLAME_ANY_TIME))
        f->since_us = blame_time(f->change);
    return true;
}
