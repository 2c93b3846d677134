/* Admission for billing: who may assign an owner, and what an account that has run dry refuses. */
#include "admission/admission.h"

#include "admission/attributes.h"
#include "client/kube.h"
#include "helpers/price.h"
#include "object/pod_resources.h"
#include "object/quantity.h"
#include "object/registry.h"
#include "validator/program.h"
#include "context/feature_level.h"

#define KUBELET_PREFIX "system:node:"

static bool may(struct api_call *call, const char *verb, const char *group, const char *resource,
                const char *name)
{
    const struct rbac_attributes right = {
        .verb = verb, .group = group, .resource = resource, .subresource = "", .namespace = "", .name = name};
    return !api_authorize(call->server, &call->request->user, &right, NULL);
}

static bool is_by_kubelet(const struct api_call *call)
{
    return !strncmp(call->request->user.name, KUBELET_PREFIX, strlen(KUBELET_PREFIX));
}

static bool is_by_controller(const struct api_call *call)
{
    const struct api_user *user = &call->request->user;
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], CLIENT_CONTROLLERS))
            return true;
    return false;
}

int admission_price_list(struct api_call *call, json_t *list)
{
    if (strcmp(kube_name(list), PRICE_LIST_IN_FORCE) != 0 || call_require_level(call, PROGRAM_LEVEL_BILLING))
        return 0;
    return call_forbidden(call, kube_name(list),
                          "billing requires feature level %d, and " FEATURE_LEVEL_ADVICE,
                          PROGRAM_LEVEL_BILLING);
}

int admission_owner(struct api_call *call, json_t *object)
{
    const char *owners[] = {kube_label(call->admission.old, PRICE_OWNER_LABEL) ?: "",
                            kube_label(object, PRICE_OWNER_LABEL) ?: ""};
    if (!strcmp(owners[0], owners[1]) || is_by_kubelet(call))
        return 0;
    for (size_t i = 0; i < 2; i++)
        if (*owners[i] && !may(call, "assign", "katena.io", "accounts", owners[i]))
            return call_forbidden(call, admission_name(object),
                                  "metadata.labels[" PRICE_OWNER_LABEL
                                  "]: changing it requires the verb assign on the Account %s",
                                  owners[i]);
    return 0;
}

/* ---- dry accounts ---- */

static bool find(struct api_call *call, const char *resource, const char *name, struct state_object *out)
{
    return !call_find(call, registry_by_resource("katena.io", "v1alpha1", resource), "", name, out);
}

/* The owner of the request's namespace, if its Account refuses new workloads; otherwise NULL. */
static const char *refusing_owner(struct api_call *call)
{
    struct state_object state;
    const json_t *namespace;
    if (!find(call, "pricelists", PRICE_LIST_IN_FORCE, &state) || attributes_namespace(call, &namespace))
        return NULL;
    const char *owner = kube_label(namespace, PRICE_OWNER_LABEL) ?: "";
    if (!*owner || !strcmp(kube_name(namespace), "kube-system") || !find(call, "accounts", owner, &state))
        return NULL;
    json_auto_t *account = object_parse(call->server, &state, NULL);
    bool dry = !strcmp(kube_condition_status(account, "Funded"), "False");
    return dry && !strcmp(json_str_or_empty(account, "spec", "whenDry"), "Refuse") ? owner : NULL;
}

int admission_funds(struct api_call *call, json_t *object)
{
    const char *owner = refusing_owner(call);
    return owner ? call_forbidden(call, admission_name(object),
                                  "the Account %s has run dry, and refuses new or larger workloads until its "
                                  "spec.funds is raised",
                                  owner)
                 : 0;
}

/* In a template, requests have not been defaulted from limits yet. The caller's. */
static json_t *with_default_requests(const json_t *spec)
{
    json_t *copy = json_deep_copy(spec),
           *lists[] = {json_at(copy, "containers"), json_at(copy, "initContainers")};
    for (size_t k = 0; k < 2; k++)
        for (size_t i = 0; i < json_array_size(lists[k]); i++) {
            json_t *resources = json_object_ensure(json_array_get(lists[k], i), "resources");
            json_object_update_missing(json_object_ensure(resources, "requests"),
                                       json_at(resources, "limits"));
        }
    return copy;
}

static bool requests_grow(const json_t *spec, const json_t *old_spec)
{
    json_auto_t *now = with_default_requests(spec), *old = with_default_requests(old_spec);
    return pod_resources_total(now, "requests", "cpu") > pod_resources_total(old, "requests", "cpu") ||
           pod_resources_total(now, "requests", "memory") > pod_resources_total(old, "requests", "memory");
}

static bool count_grows(const json_t *object, const json_t *old, const char *field)
{
    return json_int_or(0, object, "spec", field) > json_int_or(0, old, "spec", field);
}

/* Anybody can write an owner reference, so only that of a cluster-wide operator is trusted. */
int admission_funds_pod(struct api_call *call, json_t *pod)
{
    const json_t *old = call->admission.old;
    if (old)
        return requests_grow(json_at(pod, "spec"), json_at(old, "spec")) ? admission_funds(call, pod) : 0;
    if (is_by_controller(call) || is_by_kubelet(call) ||
        (kube_controller(pod) && may(call, "create", "", "pods", "")))
        return 0;
    return admission_funds(call, pod);
}

int admission_funds_workload(struct api_call *call, json_t *object)
{
    const json_t *old = call->admission.old, *template = kind_pod_template(call->kind, object);
    if (!template || is_by_controller(call) || !refusing_owner(call))
        return 0;
    bool grows =
        !old || (json_bool_at(old, "spec", "suspend") && !json_bool_at(object, "spec", "suspend")) ||
        count_grows(object, old, "replicas") || count_grows(object, old, "parallelism") ||
        requests_grow(json_at(template, "spec"), json_at(kind_pod_template(call->kind, old), "spec"));
    return grows ? admission_funds(call, object) : 0;
}

int admission_funds_scale(struct api_call *call, json_t *scale)
{
    return count_grows(scale, call->admission.old, "replicas") ? admission_funds(call, scale) : 0;
}

static int64_t requested_bytes(const json_t *claim)
{
    int64_t bytes;
    return quantity_value(json_str_or_empty(claim, "spec", "resources", "requests", "storage"), &bytes)
               ? bytes
               : 0;
}

int admission_funds_claim(struct api_call *call, json_t *claim)
{
    bool grows = requested_bytes(claim) > requested_bytes(call->admission.old);
    return grows && !is_by_controller(call) ? admission_funds(call, claim) : 0;
}
