/*
 * Admission of live migrations (Moves) and their policies: whether the user may migrate the pod, and what
 * prevents the migration.
 */
#include "admission/admission.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/move_policy.h"
#include "object/registry.h"
#include "object/storage.h"
#include "validator/plan.h"
#include "context/feature_level.h"

/* NULL: there is none. */
static json_t *read_object(struct api_call *call, const struct schema_kind *kind, const char *name)
{
    struct state_object state;
    struct err err;
    if (!*name || call_find(call, kind, kind->namespaced ? call->request->namespace : "", name, &state))
        return NULL;
    return object_parse(call->server, &state, &err);
}

json_t *admission_move_node(struct api_call *call, const char *name)
{
    return read_object(call, registry_by_resource("", "v1", "nodes"), name);
}

static json_t *read_move(struct api_call *call, const char *name)
{
    return read_object(call, registry_by_resource(kube_moves.group, kube_moves.version, kube_moves.resource),
                       name);
}

/* A move can cost the pod what it has, as a deletion does. */
static bool may_disrupt(struct api_call *call, const char *pod)
{
    struct rbac_attributes right = {.verb = "delete",
                                    .group = "",
                                    .resource = "pods",
                                    .subresource = "",
                                    .namespace = call->request->namespace,
                                    .name = pod};
    return !api_authorize(call->server, &call->request->user, &right, NULL);
}

/* Older programs take a pod's node for fixed. */
static int check_programs(struct api_call *call, struct err *err)
{
    mem_auto char *older = admission_node_without(call, kube_moves.group, kube_moves.resource);
    return older ? err_set(err, ERR_INVALID,
                           "pods cannot be migrated while node %s runs a release before 0.2.0", older)
                 : 0;
}

static int check_claims(struct api_call *call, const json_t *pod, struct err *err)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, entry)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, entry, &own);
        if (!name)
            continue;
        json_auto_t *claim =
            read_object(call, registry_by_resource("", "v1", "persistentvolumeclaims"), name);
        json_auto_t *volume = read_object(call, registry_by_resource("", "v1", "persistentvolumes"),
                                          json_str_or_empty(claim, "spec", "volumeName"));
        if (move_check_volume(name, volume, err))
            return ERR_INVALID;
    }
    return 0;
}

int admission_move_policies(struct api_call *call, const json_t *pod, json_t **out)
{
    const struct client_resource *r = &kube_move_policies;
    json_auto_t *all = NULL;
    int rc = call_find_all(call, registry_by_resource(r->group, r->version, r->resource), &all);
    *out = move_policies_of(all, pod);
    return rc;
}

int admission_move_possible(struct api_call *call, const json_t *move, const json_t *pod, struct err *err)
{
    mem_auto char *name = move_of_pod(pod);
    json_auto_t *other = read_move(call, name ?: "");
    if (other && !move_ended(other))
        return err_set(err, ERR_CONFLICT, "pod %s is already being migrated by the Move %s", kube_name(pod),
                       name);
    json_auto_t *from = admission_move_node(call, json_str_or_empty(pod, "spec", "nodeName"));
    json_auto_t *to = admission_move_node(call, json_str_or_empty(move, "spec", "node"));
    enum move_mode mode;
    json_auto_t *policies = NULL;
    if (admission_move_policies(call, pod, &policies))
        return err_set(err, call->err.code, "%s", call->err.message);
    if (move_policies_check(policies, to, err))
        return ERR_INVALID;
    return move_check(move, pod, from, to, &mode, err) ?: check_claims(call, pod, err) ?: check_programs(call, err);
}

int admission_move(struct api_call *call, json_t *move)
{
    const struct schema_kind *pods = registry_by_resource("", "v1", "pods");
    const char *name = json_str_or_empty(move, "spec", "pod");
    if (!may_disrupt(call, name))
        return call_forbidden(call, admission_name(move), "migrating pod %s requires permission to delete it",
                              name);
    json_auto_t *pod = read_object(call, pods, name);
    if (!pod)
        return call_not_found(call, pods, name);
    struct err err;
    int rc = admission_move_possible(call, move, pod, &err);
    if (rc == ERR_INVALID)
        return call_invalid_field(call, admission_name(move), "FieldValueForbidden", "spec", "Forbidden: %s",
                                  err.message);
    return rc ? err_set(&call->err, rc, "%s", err.message) : 0;
}

static int warn_of_zones(struct api_call *call, const json_t *zones)
{
    json_auto_t *nodes = NULL, *known = json_object();
    int rc = zones ? call_find_all(call, registry_by_resource("", "v1", "nodes"), &nodes) : 0;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_object_set_new(known, kube_label(json_array_get(nodes, i), MOVE_ZONE) ?: "", json_true());
    for (size_t i = 0; !rc && i < json_array_size(zones); i++) {
        const char *zone = json_string_value(json_array_get(zones, i)) ?: "";
        if (!json_object_get(known, zone))
            call_warn(call, "spec.zones[%zu]: no node has the label " MOVE_ZONE "=%s", i, zone);
    }
    return rc;
}

int admission_move_policy(struct api_call *call, json_t *policy)
{
    if (json_equal(json_at(policy, "spec"), json_at(call->live, "spec")))
        return 0;
    if (!may_disrupt(call, ""))
        return call_forbidden(call, admission_name(policy),
                              "a MovePolicy requires permission to delete all pods of the namespace");
    if (move_policy_when(policy) == MOVE_BALANCE && !call_require_level(call, PLAN_LEVEL))
        return call_invalid_field(call, admission_name(policy), "FieldValueForbidden", "spec.when",
                                  "Forbidden: Balance requires feature level %d, and " FEATURE_LEVEL_ADVICE,
                                  PLAN_LEVEL);
    return warn_of_zones(call, json_at(policy, "spec", "zones"));
}
