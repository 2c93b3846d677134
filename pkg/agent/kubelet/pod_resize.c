/* See pod_resize.h. */
#include "kubelet/pod_resize.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "object/pod_resources.h"
#include "object/pod_size.h"
#include "object/quantity.h"

#include <inttypes.h>
#include <string.h>

#define RETRY_MIN_US INT64_C(1000000)
#define RETRY_MAX_US INT64_C(30000000)

static void keep(json_t **member, json_t *resources)
{
    json_t *old = *member;
    *member = resources ? json_incref(resources) : json_object();
    json_decref(old);
}

static json_t *asked_by(const json_t *object, const struct kubelet_container *c)
{
    return json_object_get(pod_container_spec(object, c), "resources");
}

/* ---- granting ---- */

static void grant(struct kubelet_pod *pod, const json_t *object)
{
    for (size_t i = 0; i < pod->container_count; i++)
        keep(&pod->containers[i]->granted, asked_by(object, pod->containers[i]));
}

bool pod_resize_wanted(const struct kubelet_pod *pod, const json_t *object)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (!kube_equal(pod->containers[i]->granted, asked_by(object, pod->containers[i])))
            return true;
    return false;
}

void pod_resize_begin(struct kubelet_pod *pod, const json_t *object)
{
    pod_resize_withdraw(pod, object, NULL);
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        if (c->now.id && !c->now.resources)
            keep(&c->now.resources, c->granted);
    }
}

void pod_resize_clear(struct pod_resize *resize)
{
    free(resize->refusal);
    free(resize->failure);
}

/* Takes the message over. */
static void refuse(struct kubelet_pod *pod, const json_t *object, bool deferred, char *message)
{
    const char *told = json_str_or_empty(kube_condition(object, POD_RESIZE_PENDING), "message");
    if (strcmp(told, message) != 0)
        event_record(pod->kubelet->events, object, EVENT_WARNING,
                     deferred ? "ResizeDeferred" : "ResizeInfeasible", "%s", message);
    free(pod->resize.refusal);
    pod->resize.refusal = message;
    pod->resize.deferred = deferred;
}

/* unit: of capacity, in thousandths. */
static bool check_capacity(struct kubelet_pod *pod, const json_t *object, const char *name, int64_t capacity,
                           int64_t unit)
{
    const json_t *spec = json_object_get(object, "spec");
    int64_t milli = pod_resources_total(spec, "requests", name);
    int64_t wanted = quantity_sum(milli > 0 ? milli : 0, pod_resource_milli(spec, "overhead", name)) / unit;
    if (wanted > capacity)
        refuse(pod, object, false,
               mem_printf("Node didn't have enough capacity: %s, requested: %" PRId64 ", capacity: %" PRId64,
                          name, wanted, capacity));
    return wanted <= capacity;
}

bool pod_resize_propose(struct kubelet_pod *pod, const json_t *object)
{
    const struct kubelet *k = pod->kubelet;
    free(pod->resize.refusal);
    pod->resize.refusal = NULL;
    pod->resize.generation = json_int_or(0, object, "metadata", "generation");
    /* Before the chain is asked, so that no pod that leaves meanwhile is missed. */
    pod->resize.deferred = pod_resize_wanted(pod, object);
    if (!pod->resize.deferred || !check_capacity(pod, object, "memory", k->pod_memory_bytes, 1000) ||
        !check_capacity(pod, object, "cpu", k->pod_cpu_milli, 1))
        return false;
    grant(pod, object);
    return true;
}

void pod_resize_confirm(struct kubelet_pod *pod, const json_t *object)
{
    pod->resize.deferred = false;
    pod->resize.under_way = true;
    pod->resize.retry_us = pod->resize.failures = 0;
    event_record(pod->kubelet->events, object, EVENT_NORMAL, "ResizeStarted", "Pod resize started");
}

void pod_resize_withdraw(struct kubelet_pod *pod, const json_t *object, const char *lacking)
{
    json_auto_t *shown = pod_sized(object, POD_SIZE_GRANTED);
    grant(pod, shown);
    if (lacking)
        refuse(pod, object, true, mem_printf("Node didn't have enough resource: %s", lacking));
}

json_t *pod_resize_granted(const struct kubelet_pod *pod, json_t *object)
{
    if (!pod_resize_wanted(pod, object))
        return json_incref(object);
    json_t *copy = pod_size_copy(object);
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        if (c->kind != POD_CONTAINER_EPHEMERAL)
            json_object_set((json_t *)pod_container_spec(copy, c), "resources", c->granted);
    }
    return copy;
}

/* ---- applying ---- */

static bool lags(const struct kubelet_container *c)
{
    return c->now.state == POD_STATE_RUNNING && !kube_equal(c->now.resources, c->granted);
}

bool pod_resize_in_progress(const struct kubelet_pod *pod)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (lags(pod->containers[i]) || pod->containers[i]->now.outgrown)
            return true;
    return false;
}

static bool differs(const struct kubelet_container *c, const char *group, const char *name)
{
    return pod_resource_milli(c->now.resources, group, name) != pod_resource_milli(c->granted, group, name);
}

static bool wants_restart(const struct kubelet_container *c, const json_t *object)
{
    size_t i;
    json_t *policy;
    json_array_foreach(json_object_get(pod_container_spec(object, c), "resizePolicy"), i, policy)
    {
        const char *name = json_str_or_empty(policy, "resourceName");
        if (!strcmp(json_str_or_empty(policy, "restartPolicy"), "RestartContainer") &&
            (differs(c, "requests", name) || differs(c, "limits", name)))
            return true;
    }
    return false;
}

/* The kernel would end a container that has more than its new limit. */
static int check_usage(const struct kubelet_container *c, int64_t limit, struct err *err)
{
    json_auto_t *usage = NULL;
    int rc = limit && differs(c, "limits", "memory") ? usage_memory(c->pod->kubelet, &usage, err) : 0;
    int64_t used = json_int_or(0, usage, c->now.id);
    if (rc || used <= limit)
        return rc;
    /* Without the usage itself, which would be news at each attempt. */
    return err_set(err, ERR_CONFLICT,
                   "cannot decrease memory limits: attempting to set container \"%s\" memory limit (%" PRId64
                   ") below current usage",
                   c->name, limit);
}

static int resize_container(struct kubelet_container *c, struct err *err)
{
    struct cri_runtime *rt = c->pod->kubelet->rt;
    struct pod_limits limits = pod_limits(c->granted, NULL);
    Cri__LinuxContainerResources resources = CRI__LINUX_CONTAINER_RESOURCES__INIT;
    resources.cpu_shares = limits.cpu_shares;
    resources.cpu_period = POD_CPU_PERIOD_US;
    /* To the runtime, 0 means "as it is". */
    resources.cpu_quota = limits.cpu_quota ? limits.cpu_quota : -1;
    resources.memory_limit_in_bytes = limits.memory ? limits.memory : -1;
    int rc = check_usage(c, limits.memory, err);
    if (!rc)
        rc = rt->ops->resize_container(rt, c->now.id, &resources, err);
    if (!rc)
        keep(&c->now.resources, c->granted);
    return rc;
}

int64_t pod_resize_apply(struct kubelet_pod *pod, const json_t *object)
{
    struct pod_resize *resize = &pod->resize;
    struct err err;
    int64_t left_us = resize->retry_us - clock_wall_us();
    if (left_us > 0 && left_us <= RETRY_MAX_US) /* more: the clock was set back */
        return resize->retry_us;
    free(resize->failure);
    resize->failure = NULL;
    bool resizes = false;
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        if (!lags(c))
            continue;
        resizes = true;
        c->now.outgrown = c->now.outgrown || wants_restart(c, object);
        if (!c->now.outgrown && resize_container(c, &err) && !resize->failure)
            resize->failure = mem_strdup(err.message);
    }
    json_auto_t *granted = (resizes || resize->failures) && !pod_resize_in_progress(pod)
                               ? pod_resize_granted(pod, (json_t *)(uintptr_t)object)
                               : NULL;
    if (granted && pod_cgroup_set(granted, &err))
        resize->failure = mem_strdup(err.message);
    if (resize->failure) {
        if (!resize->failures++)
            event_record(pod->kubelet->events, object, EVENT_WARNING, "ResizeError", "%s", resize->failure);
        return resize->retry_us = retry_time_us(resize->failures, RETRY_MIN_US, RETRY_MAX_US);
    }
    if (resize->under_way && !pod_resize_in_progress(pod)) {
        resize->under_way = false;
        event_record(pod->kubelet->events, object, EVENT_NORMAL, "ResizeCompleted", "Pod resize completed");
    }
    return INT64_MAX;
}
