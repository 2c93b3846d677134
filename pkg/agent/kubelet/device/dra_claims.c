/* See dra.h: prepares a pod's claims before it starts, and unprepares them after it has ended. */
#include "kubelet/device/dra_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "cri/plugin.h"
#include "kubelet/device/cdi.h"

#include <string.h>

#define TIMEOUT_S 45
#define SECOND INT64_C(1000000)
#define LOST_US (20 * SECOND) /* a merge has brought back by then what it is going to */

/* *out, the caller's, is what the driver says of the claim, if it says anything. */
static int ask(struct dra *dra, const json_t *record, bool prepare, json_t **out, struct err *err)
{
    const char *name = json_str_or_empty(record, "driver"),
               *verb = prepare ? "NodePrepareResources" : "NodeUnprepareResources";
    json_auto_t *driver = dra__driver(dra, name), *answer = NULL;
    if (!driver)
        return err_set(err, ERR_UNAVAILABLE, "DRA driver %s is not registered", name);
    mem_auto char *path = mem_printf("/%s/%s", dra_service(driver), verb);
    const struct plugin_method methods[] = {PLUGIN_METHOD(path, claims, unprepared_claims, TIMEOUT_S),
                                            PLUGIN_METHOD(path, claims, prepared_claims, TIMEOUT_S)};
    json_auto_t *request = json_pack("{s[O]}", "claims", json_at(record, "claim"));
    if (plugin_call(dra->kubelet->plugin_calls, json_str_or_empty(driver, "endpoint"), &methods[prepare],
                    request, &answer, err))
        return err_wrap(err, "%s", verb);
    const json_t *result = json_array_get(json_at(answer, "claims"), 0);
    if (!json_equal(json_at(result, "key"), json_at(record, "claim", "uid")))
        return err_set(err, ERR_CORRUPT, "%s skipped the claim", verb);
    *out = json_incref(json_at(result, "value"));
    return *json_str_or_empty(*out, "error")
               ? err_set(err, ERR_UNAVAILABLE, "%s failed: %s", verb, json_str_or_empty(*out, "error"))
               : 0;
}

/* ---- preparing ---- */

/* Nothing is recorded for a driver that is away, so that the pod can go without it. */
static int prepare_with(struct dra *dra, json_t *record, struct err *err)
{
    const char *uid = json_str_or_empty(record, "claim", "uid"), *name = json_str_or_empty(record, "driver");
    json_auto_t *driver = dra__driver(dra, name), *result = NULL;
    if (!driver)
        return err_set(err, ERR_UNAVAILABLE, "DRA driver %s is not registered", name);
    keyed_mutex_lock(&dra->locks, uid);
    int rc = dra__keep(dra, record, err);
    if (!rc)
        rc = ask(dra, record, true, &result, err);
    json_object_set(record, "devices", json_at(result, "devices"));
    if (!rc)
        rc = dra__keep(dra, record, err);
    keyed_mutex_unlock(&dra->locks, uid);
    return rc;
}

static bool is_elsewhere(struct kubelet *k, const json_t *claim)
{
    json_auto_t *node = NULL;
    struct err err;
    return !client_get(k->client, &kube_nodes, NULL, k->node_name, &node, &err) &&
           !dra_reaches(json_at(claim, "status", "allocation"), k->node_name,
                        json_at(node, "metadata", "labels"));
}

static int prepare_entry(struct kubelet *k, const json_t *pod, const json_t *entry, struct err *err)
{
    json_auto_t *claim = NULL, *asked = json_object();
    int rc = dra_read_claim(k->client, pod, entry, &claim, err);
    if (!claim)
        return rc;
    if (!dra_reserved_for(claim, kube_uid(pod)))
        rc = err_set(err, ERR_UNAVAILABLE, "it is not allocated and reserved for the pod");
    else if (is_elsewhere(k, claim))
        rc = err_set(err, ERR_UNAVAILABLE, "its devices are on another node");
    for (size_t i = 0; !rc && i < json_array_size(dra_results(claim)); i++) {
        const char *driver = json_str_or_empty(json_array_get(dra_results(claim), i), "driver");
        if (json_object_get(asked, driver))
            continue;
        json_object_set_new(asked, driver, json_true());
        json_auto_t *record = json_pack("{ss ss ss s{ss ss ss} so}", "pod", kube_uid(pod), "entry",
                                        json_str_or_empty(entry, "name"), "driver", driver, "claim",
                                        "namespace", kube_namespace(claim), "name", kube_name(claim), "uid",
                                        kube_uid(claim), "held", dra_held(claim));
        rc = prepare_with(k->dra, record, err);
    }
    return rc ? err_wrap(err, "ResourceClaim %s", kube_name(claim)) : 0;
}

int64_t dra_prepare(struct kubelet_pod *pod, const json_t *object)
{
    struct err err;
    for (size_t i = 0; i < json_array_size(dra_entries(object)); i++) {
        if (!prepare_entry(pod->kubelet, object, json_array_get(dra_entries(object), i), &err))
            continue;
        event_record(pod->kubelet->events, object, EVENT_WARNING, "FailedPrepareDynamicResources",
                     "Failed to prepare dynamic resources: %s", err.message);
        return retry_time_us(++pod->claim_failures, SECOND / 4, 60 * SECOND);
    }
    pod->claim_failures = 0;
    return 0;
}

/* ---- after a merge ---- */

/* The scheduler allocates after it has set the finalizer, and before it binds. */
static bool is_lost(struct kubelet *k, const json_t *pod, const json_t *entry)
{
    json_auto_t *claim = NULL, *records = dra__records(k->dra, kube_uid(pod));
    struct err err;
    int rc = dra_read_claim(k->client, pod, entry, &claim, &err);
    if (rc && rc != ERR_NOT_FOUND)
        return false;
    json_auto_t *held = dra_held(claim);
    for (size_t i = 0; i < json_array_size(records); i++)
        if (json_equal(json_at(json_array_get(records, i), "entry"), json_at(entry, "name")))
            return !json_equal(json_at(json_array_get(records, i), "held"), held);
    return kube_has_finalizer(claim, DRA_FINALIZER) &&
           (!json_at(claim, "status", "allocation") || is_elsewhere(k, claim));
}

int64_t dra_check(struct kubelet_pod *pod, const json_t *object)
{
    struct kubelet *k = pod->kubelet;
    const json_t *entries = dra_entries(object), *lost = NULL;
    if (!entries || pod->ended || kube_deleting(object))
        return INT64_MAX;
    dra__watch_claims(k->dra);
    for (size_t i = 0; !lost && i < json_array_size(entries); i++)
        if (is_lost(k, object, json_array_get(entries, i)))
            lost = json_array_get(entries, i);
    if (!lost || !pod->claim_lost_us || !merge_gate_is_open(k->client, GATE_ACT, kube_namespace(object)))
        pod->claim_lost_us = lost ? clock_mono_us() : 0;
    if (!lost)
        return INT64_MAX;
    int64_t left_us = pod->claim_lost_us + LOST_US - clock_mono_us();
    if (left_us > 0)
        return clock_wall_us() + left_us;
    kubelet_evict(
        k, object, EVICTION_HARD,
        mem_printf(
            "The ResourceClaim %s no longer has the devices for which the pod was scheduled to this node.",
            dra_claim_name(object, lost)));
    return INT64_MAX;
}

/* ---- containers ---- */

/* A device that names no requests is for all. */
static bool is_for(const json_t *device, const char *request)
{
    const json_t *names = json_at(device, "request_names");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (dra_request_within(json_or_empty_(json_array_get(names, i)), request))
            return true;
    return !*request || !json_array_size(names);
}

static json_t *part_of(const json_t *record, const char *request)
{
    json_t *resources = json_array(), *device, *id;
    size_t i, j;
    json_array_foreach(json_at(record, "devices"), i, device)
    {
        if (!is_for(device, request))
            continue;
        json_t *names = json_array();
        json_array_foreach(json_at(device, "cdi_device_ids"), j, id)
            json_array_append_new(names, json_pack("{sO}", "name", id));
        json_array_append_new(resources,
                              json_pack("{so sO* sO* sO*}", "cdi_devices", names, "driver_name",
                                        json_at(record, "driver"), "pool_name", json_at(device, "pool_name"),
                                        "device_name", json_at(device, "device_name")));
    }
    return json_pack("{sO* sO* so}", "claim_name", json_at(record, "claim", "name"), "claim_namespace",
                     json_at(record, "claim", "namespace"), "claim_resources", resources);
}

json_t *dra_of_container(struct dra *dra, const char *uid, const json_t *container)
{
    json_auto_t *records = dra__records(dra, uid);
    json_t *parts = json_array(), *use, *record;
    size_t i, j;
    json_array_foreach(json_at(container, "resources", "claims"), i, use)
    {
        json_array_foreach(records, j, record)
        {
            if (json_equal(json_at(record, "entry"), json_at(use, "name")))
                json_array_append_new(parts, part_of(record, json_str_or_empty(use, "request")));
        }
    }
    return parts;
}

static int ask_for_cdi(struct cri_runtime *rt, bool *has, struct err *err)
{
    Cri__VersionResponse *version = NULL;
    int rc = rt->ops->version(rt, &version, err);
    *has = !rc && (strcmp(version->runtime_name, "containerd") != 0 ||
                   strverscmp(version->runtime_version + (*version->runtime_version == 'v'), "1.7") >= 0);
    cri_free(version);
    return rc;
}

int dra_allocate(struct dra *dra, const char *uid, const json_t *container, json_t *allocations,
                 struct err *err)
{
    if (!json_at(container, "resources", "claims"))
        return 0;
    json_auto_t *parts = dra_of_container(dra, uid, container), *devices = json_array();
    json_t *part, *resource;
    size_t i, j;
    json_array_foreach(parts, i, part)
    {
        json_array_foreach(json_at(part, "claim_resources"), j, resource)
            json_array_extend(devices, json_at(resource, "cdi_devices"));
    }
    bool has_cdi;
    int rc = ask_for_cdi(dra->kubelet->rt, &has_cdi, err);
    json_auto_t *specs = has_cdi ? NULL : cdi_read_specs();
    json_t *allocation = json_pack("{sO*}", "cdi_devices", has_cdi ? devices : NULL);
    for (i = 0; !rc && !has_cdi && i < json_array_size(devices); i++)
        rc = cdi_resolve(allocation, specs, json_str_or_empty(json_array_get(devices, i), "name"), err);
    json_array_append_new(allocations, allocation);
    return rc;
}

/* ---- giving back ---- */

static bool is_last(struct dra *dra, const json_t *record)
{
    json_auto_t *all = dra__records(dra, NULL);
    size_t users = 0, i;
    json_t *other;
    json_array_foreach(all, i, other)
    {
        users += json_equal(json_at(other, "claim"), json_at(record, "claim")) &&
                 json_equal(json_at(other, "driver"), json_at(record, "driver"));
    }
    return users == 1;
}

int dra_release(struct dra *dra, const char *uid, struct err *err)
{
    json_auto_t *records = dra__records(dra, uid);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);
        const char *claim = json_str_or_empty(record, "claim", "uid");
        json_auto_t *result = NULL;
        keyed_mutex_lock(&dra->locks, claim);
        if (is_last(dra, record))
            rc = ask(dra, record, false, &result, err);
        if (!rc)
            dra__drop(dra, record);
        keyed_mutex_unlock(&dra->locks, claim);
    }
    if (!rc && json_array_size(records))
        kubelet_wake_pods(dra->kubelet); /* one may wait for these devices */
    return rc;
}
