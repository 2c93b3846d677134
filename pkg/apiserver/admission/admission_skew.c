/* Refuses objects that a server of an earlier release would overlook. An object that had such a field before
 * that server joined can still be updated. */
#include "admission/admission.h"

#include "base/mem.h"
#include "client/kube.h"
#include "object/dra.h"
#include "validator/registry.h"

char *admission_node_without(struct api_call *call, const char *group, const char *resource)
{
    mem_auto struct registry_validator *nodes = NULL;
    size_t count = registry_load(&nodes, ledger_store_ops(call->server->ledger), call_snapshot(call));
    for (size_t i = 0; i < count; i++)
        if (!program_serves(nodes[i].program.kinds, group, resource))
            return mem_strdup(nodes[i].name);
    return NULL;
}

int admission_served_by_all(struct api_call *call, json_t *object)
{
    mem_auto char *older = admission_node_without(call, call->kind->group, call->kind->plural);
    if (!older)
        return 0;
    return call_forbidden(call, admission_name(object),
                          "node %s runs a release that would ignore a %s: upgrade or remove it first", older,
                          call->kind->kind);
}

/* Whether the member has a value, at any depth. */
static bool has_member(json_t *value, const char *member)
{
    const char *name;
    size_t i;
    json_t *inner;
    json_array_foreach(value, i, inner)
    {
        if (has_member(inner, member))
            return true;
    }
    json_object_foreach(value, name, inner)
    {
        if (!strcmp(name, member) && !kube_equal(inner, NULL))
            return true;
        if (strcmp(name, "attributes") != 0 && strcmp(name, "opaque") != 0 && has_member(inner, member))
            return true;
    }
    return false;
}

/* For a field that came with Kubernetes 1.37, as DeviceTaintRules did. The controllers and the scheduler of
 * any node may be those that work on the object. */
static int refuse_if_ignored(struct api_call *call, const json_t *object, const char *field)
{
    mem_auto char *older = admission_node_without(call, DRA_GROUP, "devicetaintrules");
    if (!older)
        return 0;
    return call_forbidden(call, admission_name(object),
                          "node %s runs a release that would ignore `%s`: upgrade or remove it first", older,
                          field);
}

static bool scales_to_zero(const json_t *autoscaler)
{
    return json_int_or(1, autoscaler, "spec", "minReplicas") == 0;
}

int admission_autoscaler_zero(struct api_call *call, json_t *autoscaler)
{
    bool is_new = scales_to_zero(autoscaler) && !scales_to_zero(call->admission.old);
    return is_new ? refuse_if_ignored(call, autoscaler, "minReplicas: 0") : 0;
}

int admission_device_features(struct api_call *call, json_t *object)
{
    static const char *const of_slices[] = {"allowMultipleAllocations",
                                            "bindingConditions",
                                            "bindsToNode",
                                            "consumesCounters",
                                            "perDeviceNodeSelection",
                                            "taints",
                                            NULL};
    static const char *const of_claims[] = {"capacity", "distinctAttribute", NULL};
    for (const char *const *field = call->kind->namespaced ? of_claims : of_slices; *field; field++)
        if (has_member(json_at(object, "spec"), *field) &&
            !has_member(json_at(call->admission.old, "spec"), *field))
            return refuse_if_ignored(call, object, *field);
    return 0;
}
