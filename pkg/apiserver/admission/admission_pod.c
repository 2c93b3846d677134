/*
 * Pod admission: DefaultTolerationSeconds, and merging a pod's label values into its selectors of other pods.
 */
#include "admission/admission.h"

#include "admission/counters.h"
#include "admission/tolerations.h"
#include "base/mem.h"
#include "context/profile.h"
#include "helpers/node_features.h"

#define TOLERATION_SECONDS 300

int64_t toleration_seconds(const char *text)
{
    if (!text)
        return TOLERATION_SECONDS;
    size_t digits = strspn(text, "0123456789");
    return digits && digits <= 9 && !text[digits] ? strtoll(text, NULL, 10) : -1;
}

static bool tolerates(const json_t *spec, const char *taint)
{
    size_t i;
    const json_t *toleration;
    json_array_foreach(json_object_get(spec, "tolerations"), i, toleration)
    {
        const char *key = json_str_or_empty(toleration, "key");
        const char *effect = json_str_or_empty(toleration, "effect");
        if ((!*key || !strcmp(key, taint)) && (!*effect || !strcmp(effect, "NoExecute")))
            return true;
    }
    return false;
}

static void add_tolerations(const struct api_server *server, json_t *spec)
{
    static const char *const taints[] = {"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"};
    const json_int_t seconds[] = {server->not_ready_toleration_s, server->unreachable_toleration_s};
    if (!api_plugin_is_on(PLUGIN_TOLERATIONS))
        return;
    for (size_t i = 0; i < sizeof(taints) / sizeof(*taints); i++)
        if (!tolerates(spec, taints[i]))
            json_array_append_new(json_array_ensure(spec, "tolerations"),
                                  json_pack("{s:s, s:s, s:s, s:I}", "key", taints[i], "operator", "Exists",
                                            "effect", "NoExecute", "tolerationSeconds", seconds[i]));
}

/* The keys become part of a selector with the values that the pod has, so that who places it need not know
 * them. A selector that is not there selects nothing, and stays so. */
static void merge_keys(const json_t *pod, json_t *term, const char *keys, const char *operator)
{
    json_t *selector = json_object_get(term, "labelSelector");
    size_t i;
    const json_t *key;
    json_array_foreach(json_object_get(term, keys), i, key)
    {
        const char *value = json_str(pod, "metadata", "labels", json_or_empty_(key));
        if (value && json_is_object(selector))
            json_array_append_new(
                json_array_ensure(selector, "matchExpressions"),
                json_pack("{s:O, s:s, s:[s]}", "key", key, "operator", operator, "values", value));
    }
}

static void merge_label_keys(const json_t *pod, json_t *spec)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};
    static const char *const lists[] = {"requiredDuringSchedulingIgnoredDuringExecution",
                                        "preferredDuringSchedulingIgnoredDuringExecution"};
    size_t i;
    json_t *term;
    json_array_foreach(json_object_get(spec, "topologySpreadConstraints"), i, term)
        merge_keys(pod, term, "matchLabelKeys", "In");
    for (size_t k = 0; k < 4; k++) {
        json_array_foreach(json_at(spec, "affinity", kinds[k % 2], lists[k / 2]), i, term)
        {
            json_t *weighted = json_object_get(term, "podAffinityTerm");
            merge_keys(pod, weighted ? weighted : term, "matchLabelKeys", "In");
            merge_keys(pod, weighted ? weighted : term, "mismatchLabelKeys", "NotIn");
        }
    }
}

/* The field for an annotation "runtime/default", "unconfined" or "localhost/NAME"; NULL: it is something
 * else. */
static json_t *apparmor_field(const char *text)
{
    if (!*text || !strcmp(text, "runtime/default"))
        return json_pack("{s:s}", "type", "RuntimeDefault");
    if (!strcmp(text, "unconfined"))
        return json_pack("{s:s}", "type", "Unconfined");
    bool named = !strncmp(text, "localhost/", 10) && text[10];
    return named ? json_pack("{s:s, s:s}", "type", "Localhost", "localhostProfile", text + 10) : NULL;
}

/* AppArmor was asked for by annotations, before there were fields. */
static void apparmor_of_annotations(struct api_call *call, const json_t *pod, json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers"};
    for (size_t l = 0; l < 2; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_object_get(spec, lists[l]), i, container)
        {
            mem_auto char *key =
                mem_printf(NEEDS_APPARMOR_ANNOTATION "%s", json_str_or_empty(container, "name"));
            const char *text = json_str(pod, "metadata", "annotations", key);
            if (!text || json_at(container, "securityContext", "appArmorProfile"))
                continue;
            json_auto_t *field = apparmor_field(text);
            bool known = field && json_equal(field, json_at(spec, "securityContext", "appArmorProfile"));
            if (field && !known)
                json_object_set(json_object_ensure(container, "securityContext"), "appArmorProfile", field);
            if (!known)
                call_warn(call,
                          "metadata.annotations[%s]: deprecated since v1.30; use the \"appArmorProfile\" "
                          "field instead",
                          key);
        }
    }
}

int admission_pod(struct api_call *call, json_t *pod)
{
    json_t *spec = json_object_ensure(pod, "spec");
    int rc = api_plugin_is_on(PLUGIN_RUNTIME_CLASS) ? admission_runtime_class(call, pod) : 0;
    if (rc)
        return rc;
    add_tolerations(call->server, spec);
    admission_topology(call, pod);
    return api_plugin_is_on(PLUGIN_PRIORITY) ? admission_priority(call, pod) : 0;
}

/* What follows from labels and annotations, which webhooks change. */
int admission_pod_final(struct api_call *call, json_t *pod)
{
    json_t *spec = json_object_ensure(pod, "spec");
    apparmor_of_annotations(call, pod, spec);
    merge_label_keys(pod, spec);
    return 0;
}

/* Who names the node passes the scheduler by, and the node refuses what it has no room for. The chain knows
 * that already. A pod with a controller is refused instead: it would be made again and again. */
int admission_pod_direct(struct api_call *call, json_t *pod)
{
    size_t i;
    const json_t *ref;
    call->may_fail = *json_str_or_empty(pod, "spec", "nodeName");
    json_array_foreach(json_at(pod, "metadata", "ownerReferences"), i, ref) call->may_fail &=
        !json_bool_at(ref, "controller");
    const char *lacking = call->request->lacking;
    if (!lacking && call->may_fail)
        lacking = counters_lacking(call, pod, "nodes");
    if (!lacking)
        return 0;
    json_t *status = json_object_ensure(pod, "status");
    mem_auto char *reason = mem_printf("OutOf%s", lacking);
    mem_auto char *message = mem_printf("Pod was rejected: Node didn't have enough resource: %s", lacking);
    json_set_str(status, "phase", "Failed");
    json_set_str(status, "reason", reason);
    json_set_str(status, "message", message);
    return 0;
}

bool admission_pod_lacks(struct api_call *call, const char *refusal)
{
    static const char *const resources[] = {"cpu", "memory", "pods"};
    const char *word = call->may_fail && refusal ? strrchr(refusal, ' ') : NULL;
    for (size_t i = 0; word && i < sizeof(resources) / sizeof(*resources); i++)
        if (!strcmp(word + 1, resources[i]))
            call->request->lacking = resources[i];
    return word && call->request->lacking;
}

/* A client may leave out at an update what a create had added. */
int admission_pod_update(struct api_call *call, json_t *pod)
{
    static const char *const kept[] = {"priority", "preemptionPolicy"};
    json_t *spec = json_object_ensure(pod, "spec");
    add_tolerations(call->server, spec);
    bool same_class = !strcmp(json_str_or_empty(spec, "priorityClassName"),
                              json_str_or_empty(call->live, "spec", "priorityClassName"));
    for (size_t i = 0; same_class && i < sizeof(kept) / sizeof(*kept); i++) {
        json_t *value = json_at(call->live, "spec", kept[i]);
        if (value && !json_object_get(spec, kept[i]))
            json_object_set(spec, kept[i], value);
    }
    return 0;
}
