/* See stale_plan.h. */
#include "undo/stale_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/selector/selector.h"
#include "undo/workload_plan.h"

#include <string.h>

#define differs(r, ...) (!is_same(json_at((r)->wrong, __VA_ARGS__), json_at((r)->right, __VA_ARGS__)))

static bool is_same(const json_t *a, const json_t *b)
{
    return a == b || json_equal(a, b);
}

static bool any_has(const json_t *list, const char *member)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_object_get(json_array_get(list, i), member))
            return true;
    return false;
}

/* ---- ConfigMaps, Secrets and the ServiceAccount ---- */

static void collect_sources(json_t *items, const char *member, json_t *value)
{
    static const char *const maps[] = {"configMap", "configMapRef", "configMapKeyRef", NULL};
    static const char *const secrets[] = {"secret", "secretRef", "secretKeyRef", NULL};
    const char *key, *name = json_str(value, "secretName") ?: json_str(value, "name");
    json_t *inner;
    size_t i;
    if (name && (schema_has_text(maps, member) || schema_has_text(secrets, member)))
        json_array_append_new(items, json_pack("{ss ss sO}", "resource",
                                               schema_has_text(maps, member) ? "configmaps" : "secrets",
                                               "name", name, "keySource", value));
    json_array_foreach(value, i, inner) collect_sources(items, "", inner);
    json_object_foreach(value, key, inner) collect_sources(items, key, inner);
}

json_t *stale_sources(const json_t *pod)
{
    json_t *items = json_pack("[{ss ss}]", "resource", "serviceaccounts", "name",
                              json_str_or_empty(pod, "spec", "serviceAccountName"));
    collect_sources(items, "", json_at(pod, "spec"));
    return items;
}

static enum stale_if by_account(const struct reversal *r, const json_t *pod)
{
    const json_t *volume;
    size_t i;
    if (!r->right)
        return STALE_NEVER;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (r->recreated && any_has(json_at(volume, "projected", "sources"), "serviceAccountToken"))
            return STALE_IF_OLDER;
    }
    return differs(r, "imagePullSecrets") || differs(r, "automountServiceAccountToken") ? STALE_IF_CREATED
                                                                                        : STALE_NEVER;
}

/* A mounted file is updated, but most applications read it only when they start. A pod whose replacement
 * would lack a required object or key is left running. */
enum stale_if stale_by_source(const struct reversal *r, const json_t *item, const json_t *pod)
{
    if (!strcmp(r->resource, "serviceaccounts"))
        return by_account(r, pod);
    json_t *source = json_at(item, "keySource"), *entry;
    json_auto_t *keys =
        json_at(source, "key") ? json_pack("[O]", source) : json_incref(json_at(source, "items"));
    bool changed = !json_array_size(keys) && (differs(r, "data") || differs(r, "binaryData")),
         missing = !r->right;
    size_t i;
    json_array_foreach(keys, i, entry)
    {
        const char *key = json_str_or_empty(entry, "key");
        changed |= differs(r, "data", key) || differs(r, "binaryData", key);
        missing |= !json_at(r->right, "data", key) && !json_at(r->right, "binaryData", key);
    }
    return changed && (!missing || json_bool_at(source, "optional")) ? STALE_IF_STARTED : STALE_NEVER;
}

/* ---- admission ---- */

bool stale_is_admission(const char *resource)
{
    return !strcmp(resource, "limitranges") ||
           !strcmp(resource, "mutatingwebhookconfigurations.admissionregistration.k8s.io") ||
           !strcmp(resource, "mutatingadmissionpolicies.admissionregistration.k8s.io");
}

static bool selects(const json_t *label_selector, const json_t *object)
{
    struct selector *selector;
    struct err err;
    if (!label_selector || selector_from_object(&selector, label_selector, &err))
        return !label_selector;
    bool matches = selector_matches_labels(selector, json_at(object, "metadata", "labels"));
    selector_free(selector);
    return matches;
}

/* Of a webhook, or of a policy's constraints. */
static bool matches_pod(const json_t *match, const json_t *pod, const json_t *namespace)
{
    static const char *const of_pods[] = {"pods", "*", "*/*", NULL};
    const json_t *rules = json_at(match, "rules") ?: json_at(match, "resourceRules"), *rule, *resource;
    size_t i, k;
    bool named = false;
    json_array_foreach(rules, i, rule)
    {
        json_array_foreach(json_at(rule, "resources"), k, resource)
        {
            named |= schema_has_text(of_pods, json_or_empty_(resource));
        }
    }
    return named && selects(json_at(match, "namespaceSelector"), namespace) &&
           selects(json_at(match, "objectSelector"), pod);
}

static bool mutates(const json_t *object, const json_t *pod, const json_t *namespace)
{
    const json_t *webhooks = json_at(object, "webhooks");
    for (size_t i = 0; i < json_array_size(webhooks); i++)
        if (matches_pod(json_array_get(webhooks, i), pod, namespace))
            return true;
    return matches_pod(json_at(object, "spec", "matchConstraints"), pod, namespace);
}

enum stale_if stale_by_admission(const struct reversal *r, const json_t *pod, const json_t *namespace)
{
    bool applies = !strcmp(r->resource, "limitranges")
                       ? kube_annotation(pod, "kubernetes.io/limit-ranger") ||
                             (!r->wrong && any_has(json_at(r->right, "spec", "limits"), "default"))
                       : mutates(r->wrong, pod, namespace) || mutates(r->right, pod, namespace);
    return applies && (differs(r, "spec") || differs(r, "webhooks")) ? STALE_IF_CREATED : STALE_NEVER;
}

/* ---- templates ---- */

enum stale_if stale_by_template(const struct reversal *r, const json_t *pod)
{
    if (!r->wrong || !r->right || !differs(r, "spec", "template") || workload_is(r->right, "Deployment"))
        return STALE_NEVER;
    bool blocks = workload_is(r->right, "StatefulSet") && !kube_pod_ready(pod);
    return blocks || !workload_rolls_out(r->right) ? STALE_IF_CREATED : STALE_NEVER;
}

bool stale_blocks_rollout(const json_t *workload, const json_t *pod)
{
    const char *revision = kube_label(pod, "controller-revision-hash");
    return workload_is(workload, "StatefulSet") && workload_is_observed(workload) && revision &&
           !kube_pod_ready(pod) &&
           strcmp(revision, json_str_or_empty(workload, "status", "updateRevision")) != 0 &&
           strcmp(revision, json_str_or_empty(workload, "status", "currentRevision")) != 0;
}

/* ---- the state of a pod ---- */

static json_t *container_ids(const json_t *pod)
{
    json_auto_t *statuses = workload_container_statuses(pod);
    json_t *ids = json_object(), *status;
    size_t i;
    json_array_foreach(statuses, i, status)
    {
        if (json_str(status, "containerID"))
            json_object_set_new(ids, json_str(status, "containerID"), json_true());
    }
    return ids;
}

bool stale_in_period(enum stale_if condition, const json_t *at_start, const json_t *at_end)
{
    if (condition == STALE_NEVER || !at_end)
        return false;
    if (condition == STALE_IF_OLDER || !at_start)
        return true;
    json_auto_t *first = container_ids(at_start), *last = container_ids(at_end);
    bool restarting = kube_pod_ready(at_start) && !kube_pod_ready(at_end); /* the new ID is reported later */
    return condition == STALE_IF_STARTED && (restarting || !json_equal(first, last));
}

bool stale_keeps_container(const json_t *earlier, const json_t *pod)
{
    json_auto_t *all = container_ids(earlier), *present = container_ids(pod);
    size_t sum = json_object_size(all) + json_object_size(present);
    json_object_update(all, present);
    return json_object_size(all) < sum;
}

bool stale_is_backing_off(const json_t *pod)
{
    json_auto_t *statuses = workload_container_statuses(pod);
    for (size_t i = 0; i < json_array_size(statuses); i++)
        if (strstr(json_str_or_empty(json_array_get(statuses, i), "state", "waiting", "reason"), "BackOff"))
            return true;
    return false;
}

bool stale_has_scratch_data(const json_t *pod)
{
    const json_t *volumes = json_at(pod, "spec", "volumes");
    return any_has(volumes, "emptyDir") || any_has(volumes, "ephemeral");
}
