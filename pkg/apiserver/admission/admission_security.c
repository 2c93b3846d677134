/*
 * PodSecurity admission: the labels of a namespace say which of the Pod Security Standards are enforced for
 * its pods, and which cause warnings (kubernetes.io: "Pod Security Admission"). A pod template only gets a
 * warning; its pods are rejected. The audit labels select what is recorded in the audit log. The
 * profile may have defaults for these labels, and exemptions.
 */
#include "admission/admission.h"

#include "admission/admission_config.h"
#include "admission/pod_security.h"
#include "base/mem.h"
#include "codec/json_texts.h"
#include "context/profile.h"
#include "object/registry.h"

#include <stdio.h>

#define LABEL POD_SECURITY_LABEL
#define PODS_MAX 3000 /* that a new label is compared with */

struct standard {
    enum pod_security level;
    const char *version; /* as the label has it */
};

static struct standard standard_of(const json_t *labels, const char *label, const char *version_label)
{
    struct standard found = {POD_SECURITY_PRIVILEGED, "latest"};
    const char *level = json_str(labels, label), *version = json_str(labels, version_label);
    if (level)
        pod_security_parse(level, &found.level);
    if (version)
        found.version = version;
    return found;
}

static struct standard enforced(const json_t *labels)
{
    return standard_of(labels, LABEL "enforce", LABEL "enforce-version");
}

/* Who sets nothing to warn of is warned of what is enforced, so that one hears of it at the template. */
static struct standard warned(const json_t *labels)
{
    struct standard found = standard_of(labels, LABEL "warn", LABEL "warn-version");
    return json_str(labels, LABEL "warn") ? found : enforced(labels);
}

/* With the defaults for those that a namespace lacks; the caller's. NULL: there are none. */
static json_t *effective_labels(const json_t *own)
{
    json_t *defaults = json_at(api_profile()->admission, "PodSecurity", "defaults");
    if (!json_object_size(defaults))
        return json_incref((json_t *)own);
    json_t *labels = json_deep_copy(defaults);
    if (enforced(own).level > warned(defaults).level)
        json_object_del(labels, LABEL "warn");
    json_object_update(labels, (json_t *)own);
    return labels;
}

static bool is_exempt(const char *list, const char *name)
{
    return json_has_text(json_at(api_profile()->admission, "PodSecurity", "exemptions", list), name);
}

/* ---- pods, and what makes them ---- */

/* The labels that hold for a pod's spec, when they have something to say; the caller owns them. */
static json_t *security_labels(struct api_call *call, const json_t *spec)
{
    struct state_object state;
    const struct schema_kind *namespaces = registry_by_resource("", "v1", "namespaces");
    if (is_exempt("namespaces", call->request->namespace) ||
        is_exempt("usernames", call->request->user.name) ||
        is_exempt("runtimeClasses", json_str_or_empty(spec, "runtimeClassName")))
        return NULL;
    if (call_find(call, namespaces, "", call->request->namespace, &state) ||
        !memmem(state.content, state.content_len, LABEL, sizeof(LABEL) - 1))
        return effective_labels(NULL);
    json_auto_t *namespace = object_parse(call->server, &state, NULL);
    return effective_labels(json_at(namespace, "metadata", "labels"));
}

static bool same_text(const json_t *a, const json_t *b, const char *member)
{
    return !strcmp(json_str_or_empty(a, member), json_str_or_empty(b, member));
}

/* Labels, resources and what else cannot weaken a pod may change even where the pod would no longer be let
 * in. */
static bool same_containers(const json_t *spec, const json_t *live)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        const json_t *a = json_object_get(spec, lists[i]), *b = json_object_get(live, lists[i]);
        if (json_array_size(a) != json_array_size(b))
            return false;
        for (size_t k = 0; k < json_array_size(a); k++)
            if (!same_text(json_array_get(a, k), json_array_get(b, k), "name") ||
                !same_text(json_array_get(a, k), json_array_get(b, k), "image"))
                return false;
    }
    return true;
}

/* The caller's; NULL: the pod or template keeps the standard. */
static char *violations(struct standard standard, const json_t *pod)
{
    buf_auto struct buf broken = BUF_INIT;
    pod_security_check(&broken, standard.level, pod, true);
    if (!broken.len)
        return NULL;
    return mem_printf("would violate PodSecurity \"%s:%s\": %s", pod_security_name(standard.level),
                      standard.version, buf_str(&broken));
}

static void warn_of_pod(struct api_call *call, const json_t *labels, const json_t *pod)
{
    mem_auto char *warning = violations(warned(labels), pod);
    mem_auto char *note = violations(standard_of(labels, LABEL "audit", LABEL "audit-version"), pod);
    if (warning)
        call_warn(call, "%s", warning);
    if (note)
        call_annotate(call, LABEL "audit-violations", note);
}

int admission_security_pod(struct api_call *call, json_t *pod)
{
    const json_t *spec = json_object_get(pod, "spec");
    if (call->live && same_containers(spec, json_object_get(call->live, "spec")))
        return 0;
    json_auto_t *labels = security_labels(call, spec);
    if (!labels)
        return 0;
    buf_auto struct buf broken = BUF_INIT;
    struct standard standard = enforced(labels);
    pod_security_check(&broken, standard.level, pod, true);
    if (broken.len)
        return call_forbidden(call, admission_name(pod), "violates PodSecurity \"%s:%s\": %s",
                              pod_security_name(standard.level), standard.version, buf_str(&broken));
    warn_of_pod(call, labels, pod);
    return 0;
}

int admission_security_template(struct api_call *call, json_t *object)
{
    const json_t *template = kind_pod_template(call->kind, object);
    json_auto_t *labels = template ? security_labels(call, json_at(template, "spec")) : NULL;
    if (labels)
        warn_of_pod(call, labels, template);
    return 0;
}

/* ---- namespaces ---- */

static void check_label(struct field_errors *errors, const char *name, const json_t *labels,
                        const json_t *live_labels)
{
    const char *value = json_str(labels, name), *live = json_str(live_labels, name);
    enum pod_security level;
    size_t len = strlen(name), suffix = sizeof("-version") - 1;
    bool version = len > suffix && !strcmp(name + len - suffix, "-version");
    if (!value || (live && !strcmp(value, live)) ||
        (version ? pod_security_version_is_valid(value) : pod_security_parse(value, &level)))
        return;
    mem_auto char *field = mem_printf("metadata.labels[%s]", name);
    field_errors_add(errors, "FieldValueInvalid", field, "Invalid value: \"%s\": must be %s", value,
                     version ? "\"latest\" or \"v1.x\"" : "one of privileged, baseline, restricted");
}

static int check_labels(struct api_call *call, const json_t *namespace, const json_t *labels,
                        const json_t *live_labels)
{
    static const char *const names[] = {LABEL "enforce", LABEL "enforce-version",
                                        LABEL "audit",   LABEL "audit-version",
                                        LABEL "warn",    LABEL "warn-version"};
    struct field_errors errors = {0};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        check_label(&errors, names[i], labels, live_labels);
    int rc = errors.count
                 ? call_invalid(call, &errors, call->kind, json_str_or_empty(namespace, "metadata", "name"))
                 : 0;
    field_errors_free(&errors);
    return rc;
}

/* Of the pods that break the same rules, the first is named: {"privileged": {"name": "a", "count": 3}}. */
static void count_pod(json_t *found, const json_t *pod, enum pod_security level)
{
    buf_auto struct buf broken = BUF_INIT;
    pod_security_check(&broken, level, pod, false);
    if (!broken.len)
        return;
    json_t *entry = json_object_get(found, buf_str(&broken));
    if (!entry) {
        entry = json_pack("{s:s}", "name", json_str_or_empty(pod, "metadata", "name"));
        json_object_set_new(found, buf_str(&broken), entry);
    }
    json_set_int(entry, "count", json_int_or(0, entry, "count") + 1);
}

/* Keys are read in the order of the names. */
static json_t *count_pods(struct api_call *call, const char *namespace, enum pod_security level)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct resource_key prefix = {"", "pods", namespace, ""};
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    json_t *found = json_object();
    for (int i = 0; i < PODS_MAX && ops->iter_next(iter, &state); i++) {
        json_auto_t *pod = object_parse(call->server, &state, NULL);
        if (pod)
            count_pod(found, pod, level);
    }
    ops->iter_end(iter);
    return found;
}

/* What is there already stays; who tightens a namespace is told of it. */
static void warn_of_pods(struct api_call *call, const char *namespace, struct standard standard)
{
    json_auto_t *found = count_pods(call, namespace, standard.level);
    const char *broken;
    json_t *entry;
    if (json_object_size(found))
        call_warn(call,
                  "existing pods in namespace \"%s\" violate the new PodSecurity enforce level \"%s:%s\"",
                  namespace, pod_security_name(standard.level), standard.version);
    json_object_foreach(found, broken, entry)
    {
        int64_t others = json_int_or(1, entry, "count") - 1;
        mem_auto char *more =
            others ? mem_printf(" (and %lld other pod%s)", (long long)others, others > 1 ? "s" : "")
                   : mem_strdup("");
        call_warn(call, "%s%s: %s", json_str_or_empty(entry, "name"), more, broken);
    }
}

int admission_security_namespace(struct api_call *call, json_t *namespace)
{
    const json_t *labels = json_at(namespace, "metadata", "labels");
    const json_t *live_labels = json_at(call->live, "metadata", "labels");
    int rc = check_labels(call, namespace, labels, live_labels);
    if (rc || !call->live || is_exempt("namespaces", json_str_or_empty(namespace, "metadata", "name")))
        return rc;
    json_auto_t *effective = effective_labels(labels), *effective_before = effective_labels(live_labels);
    struct standard standard = enforced(effective), before = enforced(effective_before);
    if (standard.level > before.level)
        warn_of_pods(call, json_str_or_empty(namespace, "metadata", "name"), standard);
    return 0;
}
