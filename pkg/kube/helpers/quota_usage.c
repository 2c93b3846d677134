/* The quota usage of objects, and which objects a quota applies to. See quota.h. */
#include "helpers/quota.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/dra.h"
#include "object/pod_resources.h"
#include "object/pod_size.h"
#include "object/quantity.h"
#include "object/storage.h"

#include <stdio.h>
#include <string.h>

#define DEVICES_OF_CLASS ".deviceclass.resource.k8s.io/devices"
#define CLAIMS_OF_CLASS ".storageclass.storage.k8s.io/"

static bool has_prefix(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

static bool is_one_of(const char *text, const char *const *list)
{
    for (; *list; list++)
        if (!strcmp(text, *list))
            return true;
    return false;
}

static void add(json_t *amounts, const char *name, int64_t milli)
{
    json_set_int(amounts, name, quantity_sum(json_int_or(0, amounts, name), milli));
}

void quota_count_name(char *out, size_t size, const char *group, const char *resource)
{
    snprintf(out, size, "count/%s%s%s", resource, *group ? "." : "", group);
}

/* ---- which names are about a kind ---- */

/* What nodes have beside what Kubernetes knows itself, such as devices. */
static bool is_extended(const char *name)
{
    return strchr(name, '/') && !strstr(name, "kubernetes.io/");
}

static bool claims_devices(const char *group, const char *resource)
{
    return !strcmp(group, DRA_GROUP) && !strcmp(resource, "resourceclaims");
}

static bool concerns_pods(const char *name)
{
    static const char *const names[] = {"pods",
                                        "cpu",
                                        "memory",
                                        "ephemeral-storage",
                                        "requests.cpu",
                                        "requests.memory",
                                        "requests.ephemeral-storage",
                                        "limits.cpu",
                                        "limits.memory",
                                        "limits.ephemeral-storage",
                                        NULL};
    return is_one_of(name, names) || has_prefix(name, "hugepages-") ||
           has_prefix(name, "requests.hugepages-") || (has_prefix(name, "requests.") && is_extended(name));
}

static bool concerns_services(const char *name)
{
    static const char *const names[] = {"services", "services.nodeports", "services.loadbalancers", NULL};
    return is_one_of(name, names);
}

static bool concerns_claims(const char *name)
{
    return !strcmp(name, "persistentvolumeclaims") || !strcmp(name, "requests.storage") ||
           strstr(name, CLAIMS_OF_CLASS);
}

/* Kinds that have been counted under their own name from the beginning. */
static bool is_counted_by_name(const char *resource)
{
    static const char *const names[] = {"configmaps", "replicationcontrollers", "resourcequotas", "secrets",
                                        NULL};
    return is_one_of(resource, names);
}

bool quota_concerns(const char *group, const char *resource, const char *name)
{
    if (claims_devices(group, resource) && strstr(name, DEVICES_OF_CLASS))
        return true;
    char count[256];
    quota_count_name(count, sizeof(count), group, resource);
    if (!strcmp(name, count))
        return true;
    if (*group)
        return false;
    if (!strcmp(resource, "pods"))
        return concerns_pods(name);
    if (!strcmp(resource, "services"))
        return concerns_services(name);
    if (!strcmp(resource, "persistentvolumeclaims"))
        return concerns_claims(name);
    return is_counted_by_name(resource) && !strcmp(name, resource);
}

/* ---- pods ---- */

int64_t quota_forgets_pod_us(const json_t *pod)
{
    int64_t deadline_us = kube_time(json_str(pod, "metadata", "deletionTimestamp"));
    int64_t grace_s = json_int_or(0, pod, "metadata", "deletionGracePeriodSeconds");
    return deadline_us ? deadline_us + grace_s * 1000000 : 0;
}

/* One that has ended takes only its place in the store. So does one that should long be gone: its node may be
 * lost, and others are to take its place. */
static bool takes_resources(const json_t *pod, int64_t now_us)
{
    int64_t forgotten_us = quota_forgets_pod_us(pod);
    return !kube_pod_terminal(pod) && (!forgotten_us || now_us <= forgotten_us);
}

/* Of some resources quotas know requests and limits, of others only that they are requested. */
static void put_resource(json_t *out, const char *list, const char *name, int64_t milli)
{
    static const char *const known[] = {"cpu", "memory", "ephemeral-storage", NULL};
    char full[300];
    bool requests = !strcmp(list, "requests"), is_known = is_one_of(name, known);
    bool huge = has_prefix(name, "hugepages-");
    snprintf(full, sizeof(full), "%s.%s", list, name);
    if (is_known || (requests && (huge || is_extended(name))))
        add(out, full, milli);
    if (requests && (is_known || huge))
        add(out, name, milli);
}

static void pod_usage(json_t *out, const json_t *pod, int64_t now_us)
{
    static const char *const lists[] = {"requests", "limits"};
    json_auto_t *largest = pod_sized(pod, POD_SIZE_LARGEST);
    const json_t *spec = json_object_get(largest, "spec");
    if (!takes_resources(pod, now_us))
        return;
    add(out, "pods", 1000);
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *totals = pod_resources_totals(spec, lists[i]);
        const char *name;
        json_t *total;
        json_object_foreach(totals, name, total)
        {
            int64_t milli = json_integer_value(total), overhead = 0;
            quantity_milli(json_str(spec, "overhead", name), &overhead);
            put_resource(out, lists[i], name, quantity_sum(milli, overhead));
        }
    }
}

/* ---- Services and claims ---- */

static int64_t node_ports(const json_t *spec)
{
    const json_t *ports = json_object_get(spec, "ports"), *port;
    const json_t *allocates = json_object_get(spec, "allocateLoadBalancerNodePorts");
    bool balances = !strcmp(json_str_or_empty(spec, "type"), "LoadBalancer");
    if (!balances && strcmp(json_str_or_empty(spec, "type"), "NodePort") != 0)
        return 0;
    if (!balances || !json_is_false(allocates))
        return (int64_t)json_array_size(ports);
    int64_t count = 0;
    size_t i;
    json_array_foreach(ports, i, port) count += json_int_or(0, port, "nodePort") != 0;
    return count;
}

static void service_usage(json_t *out, const json_t *spec)
{
    add(out, "services", 1000);
    add(out, "services.nodeports", node_ports(spec) * 1000);
    add(out, "services.loadbalancers", !strcmp(json_str_or_empty(spec, "type"), "LoadBalancer") ? 1000 : 0);
}

static void claim_usage(json_t *out, const json_t *claim)
{
    const char *class = storage_class(claim);
    int64_t storage = 0;
    char name[400];

    quantity_milli(json_str(claim, "spec", "resources", "requests", "storage"), &storage);
    add(out, "persistentvolumeclaims", 1000);
    add(out, "requests.storage", storage);
    if (!*class)
        return;
    snprintf(name, sizeof(name), "%s" CLAIMS_OF_CLASS "persistentvolumeclaims", class);
    add(out, name, 1000);
    snprintf(name, sizeof(name), "%s" CLAIMS_OF_CLASS "requests.storage", class);
    add(out, name, storage);
}

/* Of each class the most that the request may get. */
static void request_usage(json_t *out, const json_t *request)
{
    json_auto_t *ways = dra_alternatives(request), *most = json_object();
    const char *key;
    json_t *item;
    size_t i;
    json_array_foreach(ways, i, item)
    {
        char name[320];
        int64_t count = json_int_or(0, item, "count") ?: DRA_DEVICES_MAX;
        snprintf(name, sizeof(name), "%s" DEVICES_OF_CLASS, json_str_or_empty(item, "deviceClassName"));
        if (count > json_int_or(0, most, name))
            json_set_int(most, name, count < INT32_MAX ? count : INT32_MAX);
    }
    json_object_foreach(most, key, item) add(out, key, json_integer_value(item) * 1000);
}

json_t *quota_usage(const struct quota_object *o)
{
    json_t *out = json_object();
    char count[256];
    quota_count_name(count, sizeof(count), o->group, o->resource);
    add(out, count, 1000);
    const json_t *requests =
        claims_devices(o->group, o->resource) ? json_at(o->object, "spec", "devices", "requests") : NULL;
    for (size_t i = 0; i < json_array_size(requests); i++)
        request_usage(out, json_array_get(requests, i));
    if (*o->group)
        return out;
    if (!strcmp(o->resource, "pods"))
        pod_usage(out, o->object, o->now_us);
    else if (!strcmp(o->resource, "services"))
        service_usage(out, json_object_get(o->object, "spec"));
    else if (!strcmp(o->resource, "persistentvolumeclaims"))
        claim_usage(out, o->object);
    else if (is_counted_by_name(o->resource))
        add(out, o->resource, 1000);
    return out;
}

/* ---- scopes ---- */

static bool names_namespaces(const json_t *term)
{
    return json_array_size(json_object_get(term, "namespaces")) > 0 ||
           json_object_get(term, "namespaceSelector");
}

static bool looks_elsewhere(const json_t *pod)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};
    static const char *const lists[] = {"requiredDuringSchedulingIgnoredDuringExecution",
                                        "preferredDuringSchedulingIgnoredDuringExecution"};
    for (size_t k = 0; k < 4; k++) {
        size_t i;
        const json_t *term;
        json_array_foreach(json_at(pod, "spec", "affinity", kinds[k % 2], lists[k / 2]), i, term)
        {
            const json_t *weighted = json_object_get(term, "podAffinityTerm");
            if (names_namespaces(weighted ? weighted : term))
                return true;
        }
    }
    return false;
}

static bool has_text(const json_t *list, const char *text)
{
    size_t i;
    const json_t *item;
    json_array_foreach(list, i, item) if (!strcmp(json_or_empty_(item), text)) return true;
    return false;
}

static bool has_class(const char *class, const char *operator, const json_t * values)
{
    if (!strcmp(operator, "Exists"))
        return *class;
    if (!strcmp(operator, "DoesNotExist"))
        return !*class;
    bool listed = *class && has_text(values, class);
    return !strcmp(operator, "In") ? listed : !listed;
}

static bool has_deadline(const json_t *pod)
{
    return json_int_or(-1, pod, "spec", "activeDeadlineSeconds") >= 0;
}

static bool pod_is_in(const json_t *pod, const char *scope, const char *operator, const json_t * values)
{
    bool ends = has_deadline(pod);
    bool best_effort = !strcmp(json_str_or_empty(pod, "status", "qosClass"), "BestEffort");
    if (!strcmp(scope, "Terminating"))
        return ends;
    if (!strcmp(scope, "NotTerminating"))
        return !ends;
    if (!strcmp(scope, "BestEffort"))
        return best_effort;
    if (!strcmp(scope, "NotBestEffort"))
        return !best_effort;
    if (!strcmp(scope, "CrossNamespacePodAffinity"))
        return looks_elsewhere(pod);
    return !strcmp(scope, "PriorityClass") &&
           has_class(json_str_or_empty(pod, "spec", "priorityClassName"), operator, values);
}

/* While its volume changes from one class to another, a claim has both. */
static bool claim_has_class(const json_t *claim, const char *operator, const json_t * values)
{
    const char *const classes[] = {
        json_str_or_empty(claim, "spec", "volumeAttributesClassName"),
        json_str_or_empty(claim, "status", "currentVolumeAttributesClassName"),
        json_str_or_empty(claim, "status", "modifyVolumeStatus", "targetVolumeAttributesClassName")};
    bool has_any = false;
    for (size_t i = 0; i < sizeof(classes) / sizeof(classes[0]); i++) {
        if (*classes[i] && has_class(classes[i], operator, values))
            return true;
        has_any |= *classes[i] != 0;
    }
    return !has_any && has_class("", operator, values);
}

static bool is_in_scope(const struct quota_object *o, const char *scope, const char *operator,
                        const json_t * values)
{
    if (!*o->group && !strcmp(o->resource, "pods"))
        return pod_is_in(o->object, scope, operator, values);
    return !*o->group && !strcmp(o->resource, "persistentvolumeclaims") &&
           !strcmp(scope, "VolumeAttributesClass") && claim_has_class(o->object, operator, values);
}

bool quota_changes_scope(const struct quota_object *object, const json_t *old)
{
    return !*object->group && !strcmp(object->resource, "pods") &&
           has_deadline(object->object) != has_deadline(old);
}

bool quota_selects(const json_t *quota, const struct quota_object *object)
{
    const json_t *scopes = json_at(quota, "spec", "scopes"), *scope;
    const json_t *expressions = json_at(quota, "spec", "scopeSelector", "matchExpressions");
    size_t i;
    json_array_foreach(scopes, i, scope)
    {
        if (!is_in_scope(object, json_or_empty_(scope), "Exists", NULL))
            return false;
    }
    json_array_foreach(expressions, i, scope)
    {
        if (!is_in_scope(object, json_str_or_empty(scope, "scopeName"), json_str_or_empty(scope, "operator"),
                         json_object_get(scope, "values")))
            return false;
    }
    return true;
}
