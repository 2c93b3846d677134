/* See sleep_plan.h. */
#include "sleep/sleep_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define CONDITION_MESSAGE_MAX 32768

/* ---- Services ---- */

static bool ingress_uses(const json_t *ingress, const char *service)
{
    const json_t *rule, *path;
    size_t i, k;
    json_array_foreach(json_at(ingress, "spec", "rules"), i, rule)
    {
        json_array_foreach(json_at(rule, "http", "paths"), k, path)
        {
            if (!strcmp(json_str_or_empty(path, "backend", "service", "name"), service))
                return true;
        }
    }
    return !strcmp(json_str_or_empty(ingress, "spec", "defaultBackend", "service", "name"), service);
}

/* Traefik ignores the annotation of ingress-nginx, and so does the ingress for its class. */
static bool asks_for_cookie(const json_t *ingress)
{
    const char *class = kube_annotation(ingress, "kubernetes.io/ingress.class") ?: "";
    return !strcmp(kube_annotation(ingress, "nginx.ingress.kubernetes.io/affinity") ?: "", "cookie") &&
           strcmp(*class ? class : json_str_or_empty(ingress, "spec", "ingressClassName"), "traefik") != 0;
}

static bool is_backend(const json_t *service, json_t *ingresses, bool with_cookie)
{
    const char *name;
    const json_t *ingress;
    json_object_foreach(ingresses, name, ingress)
    {
        if ((!with_cookie || asks_for_cookie(ingress)) && ingress_uses(ingress, kube_name(service)))
            return true;
    }
    return false;
}

/* Why its clients would not be served after a sleep; NULL: they would, or they address pods. */
static const char *obstacle_of(const json_t *service, json_t *ingresses)
{
    if (sleep_service_is_headless(service))
        return is_backend(service, ingresses, false) ? "is headless and the backend of an Ingress" : NULL;
    if (!strcmp(json_str_or_empty(service, "spec", "externalTrafficPolicy"), "Local"))
        return "has spec.externalTrafficPolicy: Local";
    if (!strcmp(json_str_or_empty(service, "spec", "internalTrafficPolicy"), "Local"))
        return "has spec.internalTrafficPolicy: Local";
    if (json_bool_at(service, "spec", "publishNotReadyAddresses"))
        return "has spec.publishNotReadyAddresses";
    if (strcmp(kube_label(service, NETWORK_PROXY_NAME) ?: NETWORK_OWN_PROXY, NETWORK_OWN_PROXY) != 0)
        return "is served by another proxy";
    return NULL;
}

/* The ingress reaches an on-demand Service through its cluster IP, and so cannot choose among several pods.
 */
static bool needs_pod_choice(const json_t *workload, const json_t *service, json_t *ingresses)
{
    const char *sticky =
        kube_annotation(service, "traefik.ingress.kubernetes.io/service.sticky.cookie") ?: "";
    return json_int_or(1, workload, "spec", "replicas") > 1 &&
           is_backend(service, ingresses, strcasecmp(sticky, "true") != 0);
}

json_t *sleep_plan_bind(json_t *workload, json_t *services, json_t *ingresses)
{
    json_auto_t *keys = json_array(), *refusal = NULL;
    size_t count = 0;
    mem_auto const char **names = services ? json_sorted_keys(services, &count) : NULL;
    for (size_t i = 0; i < count; i++) {
        const json_t *service = json_object_get(services, names[i]);
        if (!sleep_service_selects(service, json_at(workload, "spec", "template")))
            continue;
        const char *obstacle = obstacle_of(service, ingresses);
        if (obstacle && !refusal)
            refusal = json_sprintf("Service %s %s, so its connections could not wait for a pod.", names[i],
                                   obstacle);
        const bool sticky = needs_pod_choice(workload, service, ingresses);
        if (sticky && !refusal)
            refusal = json_sprintf("Service %s has sticky sessions at an Ingress, which would lose their "
                                   "pods. With those, only a workload with one replica can sleep.",
                                   names[i]);
        if (!obstacle && !sticky && !sleep_service_is_headless(service))
            json_array_append_new(keys, json_sprintf("%s/%s", kube_namespace(workload), names[i]));
    }
    if (json_array_size(keys) == 0 && !refusal)
        refusal = json_string("No Service with a cluster IP selects its pods, so nothing could wake it. "
                              "A headless Service is not enough.");
    if (json_int_or(1, workload, "spec", "replicas") == 0)
        json_array_clear(keys);
    return json_pack("{sO sO sO*}", "object", workload, "services", keys, "refusal", refusal);
}

static void add_images(json_t *images, const json_t *workload)
{
    const json_t *spec = json_at(workload, "spec", "template", "spec"), *volumes = json_at(spec, "volumes");
    const json_t *lists[] = {json_at(spec, "initContainers"), json_at(spec, "containers")};
    for (size_t k = 0; k < sizeof(lists) / sizeof(const json_t *); k++)
        for (size_t i = 0; i < json_array_size(lists[k]); i++)
            json_object_set_new(images, json_str_or_empty(json_array_get(lists[k], i), "image"), json_true());
    for (size_t i = 0; i < json_array_size(volumes); i++)
        json_object_set_new(images, json_str_or_empty(json_array_get(volumes, i), "image", "reference"),
                            json_true());
    json_object_del(images, "");
}

/* Sorted, so that all nodes come to the same text. */
static json_t *join_names(json_t *set)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(set, &count);
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < count && text.len + strlen(names[i]) < CONDITION_MESSAGE_MAX; i++)
        buf_printf(&text, "%s%s", i ? " " : "", names[i]);
    return json_string(buf_str(&text));
}

json_t *sleep_plan_services(json_t *workloads)
{
    json_t *services = json_object(), *item, *name;
    const char *key;
    size_t i;
    json_object_foreach(workloads, key, item)
    {
        json_array_foreach(json_at(item, "services"), i, name)
            add_images(json_object_ensure(services, json_string_value(name)), json_at(item, "object"));
    }
    json_object_foreach(services, key, item) json_object_set_new(services, key, join_names(item));
    return services;
}

const char *sleep_plan_untracked(const json_t *workload, const json_t *services, const json_t *pods)
{
    const json_t *service, *pod;
    size_t i, k;
    json_array_foreach(services, i, service)
    {
        if (sleep_service_is_headless(service) ||
            sleep_service_selects(service, json_at(workload, "spec", "template")))
            continue;
        json_array_foreach(pods, k, pod)
        {
            if (sleep_service_selects(service, pod))
                return kube_name(service);
        }
    }
    return NULL;
}

/* ---- states ---- */

static bool has_reason(const json_t *workload, const char *reason)
{
    return !strcmp(sleep_reason(workload), reason);
}

bool sleep_plan_gates(const json_t *workload)
{
    return sleep_idle_after_us(workload) && sleep_is_rolled_out(workload) &&
           (has_reason(workload, SLEEP_DRAINING) || has_reason(workload, SLEEP_IDLE));
}

bool sleep_plan_restarts_timer(const json_t *before, const json_t *now)
{
    static const char *const reasons[] = {SLEEP_DRAINING, SLEEP_IDLE, SLEEP_REFUSED};
    for (size_t i = 0; i < sizeof(reasons) / sizeof(*reasons); i++)
        if (has_reason(before, reasons[i]) != has_reason(now, reasons[i]))
            return true;
    return sleep_idle_after_us(before) != sleep_idle_after_us(now) ||
           sleep_is_rolled_out(before) != sleep_is_rolled_out(now);
}

static struct sleep_step stay_active(int64_t again_us)
{
    return (struct sleep_step){SLEEP_ACTIVE, SLEEP_ACTIVE_MESSAGE, .again_us = again_us};
}

struct sleep_step sleep_plan_idle(const struct sleep_facts *facts)
{
    const json_t *workload = facts->workload;
    if (facts->refusal)
        return (struct sleep_step){SLEEP_REFUSED, facts->refusal, .again_us = SLEEP_NEVER};
    if (sleep_mode_now(workload))
        return (struct sleep_step){.again_us = SLEEP_NEVER};
    if (!sleep_is_rolled_out(workload) || has_reason(workload, SLEEP_REFUSED))
        return stay_active(SLEEP_NEVER);
    int64_t left_us = sleep_idle_after_us(workload) - MIN(facts->unchanged_us, facts->idle_us);
    return left_us <= 0 || sleep_plan_gates(workload) ? (struct sleep_step){.ask = true}
                                                      : stay_active(left_us);
}

struct sleep_step sleep_plan_answered(const json_t *workload, int64_t idle_us)
{
    int64_t left_us = sleep_idle_after_us(workload) - idle_us;
    if (left_us > 0)
        return stay_active(left_us);
    if (sleep_plan_gates(workload))
        return (struct sleep_step){SLEEP_IDLE, "The next connection to one of its Services wakes it.",
                                   .again_us = SLEEP_NEVER};
    return (struct sleep_step){SLEEP_DRAINING, "The nodes confirm that it has no connections.",
                               .again_us = SLEEP_NEVER};
}

/* A recent connection that is not held was served in a partition, whose merge has undone the wake-up. */
int64_t sleep_plan_wake(const struct sleep_facts *facts)
{
    if (!sleep_plan_gates(facts->workload) ||
        (!facts->holds && facts->idle_us >= sleep_idle_after_us(facts->workload)))
        return SLEEP_NEVER;
    /* Waking opens the gate, which would let connections through to pods that are about to stop. */
    bool stopping = sleep_mode_now(facts->workload) && facts->holds && facts->has_endpoints;
    return stopping ? MAX(SLEEP_STOPPING_US - facts->unchanged_us, 0) : 0;
}
