/* Binding a pod to a node. */
#include "request/verbs.h"

#include "admission/admission.h"
#include "client/kube.h"
#include "codec/json_clone.h"
#include "helpers/move.h"
#include "kind/pod_update.h"
#include "object/registry.h"

#include <stdio.h>

static void set_scheduled(struct api_call *call, json_t *pod)
{
    json_t *condition = call_pod_condition(call, pod, "PodScheduled");
    json_object_del(condition, "reason");
    json_object_del(condition, "message");
    /* It said where the pod would go. */
    json_object_del(json_object_get(pod, "status"), "nominatedNodeName");
}

/* Nodes that hand a pod over say so by a binding (docs/workloads/live-migration.md). */
static bool is_move(const struct api_call *call)
{
    return call->request->in_process && !strcmp(call->request->user.name, MOVE_USER);
}

/* What the node before has said of the pod, and the next one will say anew. */
static void forget_node(struct api_call *call, json_t *pod)
{
    static const char *const members[] = {"hostIP", "hostIPs", "podIP", "podIPs"};
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        json_object_del(json_object_get(pod, "status"), members[i]);
    json_set_str(call_pod_condition(call, pod, "Ready"), "status", "False");
}

static int refuse_binding(struct api_call *call, const char *format, const char *name, const char *node)
{
    char why[600];
    /* The formats are the literals below. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    snprintf(why, sizeof(why), format, name, node);
#pragma GCC diagnostic pop
    return err_set(&call->err, ERR_CONFLICT, "Operation cannot be fulfilled on pods/binding \"%s\": %s", name,
                   why);
}

/* Frees the errors. */
static int refuse_if_any(struct api_call *call, struct field_errors *errors, const json_t *binding)
{
    int rc = errors->count ? call_invalid_other(call, errors, "", "Binding", kube_name(binding)) : 0;
    field_errors_free(errors);
    return rc;
}

static int check_valid(struct api_call *call, const json_t *binding)
{
    struct field_errors errors = {0};
    const char *name = kube_name(binding);
    if (*name && *call->request->subresource && strcmp(name, call->request->name) != 0)
        return err_set(&call->err, ERR_BAD_REQUEST, "name in URL does not match name in Binding object");
    kind_rules(registry_by_resource("", "v1", "bindings"))->validate(&errors, binding, NULL);
    return refuse_if_any(call, &errors, binding);
}

static int check_binding(struct api_call *call, const json_t *binding)
{
    const char *name = json_str_or_empty(call->live, "metadata", "name");
    const char *node = json_str_or_empty(call->live, "spec", "nodeName");
    const char *uid = json_str_or_empty(binding, "metadata", "uid");
    bool strict;
    int rc = call_check_version(call, binding, &strict);
    if (rc)
        return rc;
    if (*uid && strcmp(uid, json_str_or_empty(call->live, "metadata", "uid")) != 0)
        return refuse_binding(call, "pod %s has a different UID than the binding's %s", name, uid);
    if (json_at(call->live, "metadata", "deletionTimestamp"))
        return refuse_binding(call, "pod %s is being deleted, cannot be assigned to a host%s", name, "");
    if (json_array_size(json_at(call->live, "spec", "schedulingGates")))
        return refuse_binding(call, "pod %s has non-empty .spec.schedulingGates%s", name, "");
    if (*node && (!is_move(call) || !strcmp(node, json_str(binding, "target", "name"))))
        return refuse_binding(call, "pod %s is already assigned to node \"%s\"", name, node);
    return 0;
}

/* "bindings" names its pod in the body; everything after that is the pod's own subresource. */
static int find_pod(struct api_call *call, const json_t *binding)
{
    if (*call->request->subresource)
        return call_live(call);
    const struct schema_kind *pods = registry_by_resource("", "v1", "pods");
    const char *name = json_str_or_empty(binding, "metadata", "name");
    call->kind = pods;
    int rc = call_find(call, pods, call->request->namespace, name, &call->live_state);
    if (rc == ERR_NOT_FOUND)
        return call_not_found(call, pods, name);
    if (rc)
        return rc;
    call->live = object_parse(call->server, &call->live_state, &call->err);
    call->has_live = call->live != NULL;
    return call->live ? 0 : call->err.code;
}

/* Puts a copy in the place of a member, if it is there. The copy shares the members' values. */
static json_t *own_member(json_t *object, const char *name)
{
    json_t *copy = json_copy(json_object_get(object, name));
    if (copy)
        json_object_set_new(object, name, copy);
    return copy;
}

/* A pod in which a binding can change what it does. The rest is shared, and so need not be compared. */
static json_t *copy_to_bind(json_t *live)
{
    json_t *pod = json_copy(live), *metadata = own_member(pod, "metadata");
    own_member(metadata, "labels");
    own_member(metadata, "annotations");
    own_member(pod, "spec");
    if (json_object_get(live, "status"))
        json_object_set_new(pod, "status", json_clone(json_object_get(live, "status")));
    return pod;
}

static void take_map(json_t *pod, const json_t *binding, const char *name)
{
    json_t *map = json_at(binding, "metadata", name);
    if (json_object_size(map))
        json_object_update(json_object_ensure(json_object_get(pod, "metadata"), name), map);
}

/* The labels of a migration's binding are its options. */
static int take_metadata(struct api_call *call, json_t *pod, const json_t *binding)
{
    struct field_errors errors = {0};
    take_map(pod, binding, "annotations");
    if (!is_move(call))
        take_map(pod, binding, "labels");
    if (json_object_size(json_at(binding, "metadata", "annotations")))
        validate_subresource(call->kind, "binding", pod, call->live, &errors);
    pod_update_check_annotations(&errors, pod, call->live);
    return refuse_if_any(call, &errors, binding);
}

/* As in Kubernetes, what a binding sets has no field manager. */
int verbs_binding(struct api_call *call)
{
    json_auto_t *binding = NULL;
    int rc = call_decode_message(call, "io.k8s.api.core.v1.Binding", "", "v1", "Binding", &binding);
    if (!rc)
        rc = admission_of_action(call, ADMISSION_CREATE, binding, NULL);
    if (!rc)
        rc = check_valid(call, binding) ?: find_pod(call, binding);
    if (!rc)
        rc = check_binding(call, binding);
    if (rc)
        return rc;
    json_auto_t *pod = copy_to_bind(call->live);
    json_object_set(json_object_ensure(pod, "spec"), "nodeName", json_at(binding, "target", "name"));
    rc = take_metadata(call, pod, binding);
    if (rc)
        return rc;
    set_scheduled(call, pod);
    if (is_move(call))
        json_set_str(kube_condition(pod, "PodScheduled"), "reason", MOVE_BOUND);
    if (is_move(call) && !json_at(binding, "metadata", "labels", MOVE_CONNECTIONS))
        forget_node(call, pod);
    admission_topology(call, pod);
    struct call_write write = {
        .verb = "create", .subresource = "binding", .object = pod, .status = 201, .reply = call_success(201)};
    return call_commit(call, &write);
}
