/*
 * Eviction by device taints: pods are deleted when a device of theirs has a NoExecute taint that its request
 * does not tolerate, or no longer does. Also writes the status of DeviceTaintRules. One key.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "object/condition.h"
#include "controller/node/device_taint_plan.h"
#include "controller/pod_control.h"
#include "helpers/dra.h"

#include <sys/param.h>

#define KEY "all"
#define DELAY_US 200000 /* changes that come together are one sync */

struct device_taint_controller {
    struct controller base;
    atomic_bool untainted; /* the last sync found no taint, so changes of claims do not matter */
};

static void on_event(struct controller *self, const struct watched *kind, enum client_event event,
                     const json_t *object)
{
    (void)event;
    (void)object;
    const char *resource = kind->resource.resource;
    if (kind->id != KIND_OTHER || strcmp(kind->resource.group, DRA_GROUP) != 0)
        return;
    if (kind == self->own || !strcmp(resource, kube_resourceslices.resource) ||
        (!strcmp(resource, kube_resourceclaims.resource) &&
         !((struct device_taint_controller *)self)->untainted))
        controller_add_after(self, KEY, DELAY_US);
}

/* A pod that is not bound yet is deleted too: its claim keeps the device. */
static int evict(struct controller *self, const char *namespace, const json_t *consumer, int64_t now_us,
                 struct err *err)
{
    json_auto_t *pod = NULL;
    int rc = client_get(self->client, &kube_pods, namespace, json_str_or_empty(consumer, "name"), &pod, err);
    if (rc || strcmp(kube_uid(pod), json_str_or_empty(consumer, "uid")) != 0 || !kube_pod_active(pod))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    event_record_kind(self->events, "v1", "Pod", pod, EVENT_NORMAL, "DeviceTaintManagerEviction",
                      "Marking for deletion");
    return pod_delete_disrupted(self, pod, "DeletionByDeviceTaintManager",
                                "A device of the pod has a NoExecute taint", now_us, err);
}

/* A pod that cannot be deleted must not keep the others. */
static int evict_consumers(struct controller *self, const json_t *claim, int64_t now_us, struct err *err)
{
    const json_t *consumers = json_at(claim, "status", "reservedFor");
    int rc = 0;
    for (size_t i = 0; i < json_array_size(consumers); i++)
        if (dra_consumer_is_pod(json_array_get(consumers, i)))
            rc = evict(self, kube_namespace(claim), json_array_get(consumers, i), now_us, err) ?: rc;
    return rc;
}

static int report(struct controller *self, json_t *rule, const json_t *claims, int64_t now_us,
                  struct err *err)
{
    bool evicts = !strcmp(json_str_or_empty(rule, "spec", "taint", "effect"), "NoExecute");
    size_t pods = device_taint_pods_affected(rule, claims);
    mem_auto char *message = mem_printf(evicts ? "Pods that are still to be evicted: %zu"
                                               : "Pods that the effect NoExecute would evict: %zu",
                                        pods);
    struct condition progress = {"EvictionInProgress", evicts && pods,
                                 !evicts ? "NoEviction"
                                 : pods  ? "PodsPendingEviction"
                                         : "Completed",
                                 message};
    if (!condition_set_observed(rule, &progress, now_us))
        return 0;
    int rc = client_update(self->client, &kube_devicetaintrules, "status", rule, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int sync_all(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    struct device_taint_controller *c = (struct device_taint_controller *)self;
    json_auto_t *rules = NULL, *slices = NULL, *claims = NULL;
    int64_t next_us = INT64_MAX;
    int rc = client_list(self->client, &kube_devicetaintrules, NULL, NULL, NULL, &rules, err)
                 ?: client_list(self->client, &kube_resourceslices, NULL, NULL, NULL, &slices, err);
    json_auto_t *of_slices = device_taints_of_slices(slices);
    c->untainted = !rc && !json_array_size(rules) && !json_object_size(of_slices);
    if (rc || c->untainted ||
        (rc = client_list(self->client, &kube_resourceclaims, NULL, NULL, NULL, &claims, err)))
        return rc;
    for (size_t i = 0; i < json_array_size(claims); i++) {
        const json_t *claim = json_array_get(claims, i);
        int64_t due_us = device_taint_eviction_us(claim, of_slices, rules);
        if (due_us <= in->now_us &&
            !merge_gate_is_open(self->client, GATE_ACT, GATE_ALL)) /* a merge may still remove the taint */
            due_us = in->now_us + GATE_POLL_US;
        if (due_us <= in->now_us)
            rc = evict_consumers(self, claim, in->now_us, err) ?: rc;
        else
            next_us = MIN(next_us, due_us);
    }
    for (size_t i = 0; i < json_array_size(rules); i++)
        rc = report(self, json_array_get(rules, i), claims, in->now_us, err) ?: rc;
    *again_us = next_us == INT64_MAX ? 0 : next_us - in->now_us;
    return rc;
}

const struct controller_type device_taint_controller = {
    .name = "device-taint-eviction",
    .component = "device-taint-eviction-controller",
    .account = "device-taint-eviction-controller",
    .size = sizeof(struct device_taint_controller),
    .kind = &kube_devicetaintrules,
    .metadata_only = true,
    .event = on_event,
    .sync = sync_all,
};
