/* See dra.h: the drivers, the records, and the cleanup after a driver or a pod is gone. */
#include "kubelet/device/dra_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/plugin.h"
#include "helpers/csi.h"

#include <string.h>

#define SWEEP_US INT64_C(30000000) /* a driver that is only being replaced is back by then */

/* ---- drivers ---- */

const char *dra_service(const json_t *driver)
{
    const json_t *versions = json_at(driver, "supported_versions");
    if (csi_lists(versions, "v1.DRAPlugin"))
        return "k8s.io.kubelet.pkg.apis.dra.v1.DRAPlugin";
    return csi_lists(versions, "v1beta1.DRAPlugin") ? "k8s.io.kubelet.pkg.apis.dra.v1beta1.DRAPlugin" : NULL;
}

void dra_set_drivers(struct dra *dra, const json_t *drivers)
{
    pthread_mutex_lock(&dra->lock);
    bool changed = !json_equal(dra->drivers, drivers);
    if (changed) {
        json_decref(dra->drivers);
        dra->drivers = json_deep_copy(drivers);
        dra->sweep_us = clock_mono_us() + SWEEP_US;
    }
    pthread_mutex_unlock(&dra->lock);
    if (!changed)
        return;
    pool_schedule(dra->kubelet->pool, &dra->sweep_task, 0);
    kubelet_wake_pods(dra->kubelet);
}

json_t *dra__driver(struct dra *dra, const char *name)
{
    pthread_mutex_lock(&dra->lock);
    json_t *driver = plugin_newest_driver(dra->drivers, name);
    pthread_mutex_unlock(&dra->lock);
    return driver;
}

/* ---- records ---- */

static char *records_path(const struct kubelet *k)
{
    return mem_printf("%s/claims.json", k->data_dir);
}

/* Under lock. value NULL: the record goes. */
static int put(struct dra *dra, const json_t *record, const json_t *value, struct err *err)
{
    mem_auto char *path = records_path(dra->kubelet);
    mem_auto char *key = mem_printf("%s/%s/%s", json_str_or_empty(record, "pod"),
                                    json_str_or_empty(record, "entry"), json_str_or_empty(record, "driver"));
    buf_auto struct buf text = BUF_INIT;
    if (value)
        json_object_set_new(dra->records, key, json_deep_copy(value));
    else
        json_object_del(dra->records, key);
    json_dump_buf(&text, dra->records);
    return file_replace(path, text.data, text.len, err);
}

static int check_apart(const json_t *record, const json_t *other, struct err *err)
{
    json_t *held = json_at(record, "held"), *value;
    const char *id;
    bool same_claim = json_equal(json_at(record, "claim"), json_at(other, "claim"));
    if (same_claim && !json_equal(held, json_at(other, "held")))
        return err_set(err, ERR_CONFLICT, "it is still prepared with other devices");
    json_object_foreach(held, id, value)
    {
        if (!same_claim && json_at(other, "held", id))
            return err_set(err, ERR_CONFLICT, "the device %s is still in use by another claim", id);
    }
    return 0;
}

int dra__keep(struct dra *dra, const json_t *record, struct err *err)
{
    const char *key;
    json_t *other;
    int rc = 0;
    pthread_mutex_lock(&dra->lock);
    json_object_foreach(dra->records, key, other) rc = rc ? rc : check_apart(record, other, err);
    if (!rc)
        rc = put(dra, record, record, err);
    pthread_mutex_unlock(&dra->lock);
    return rc;
}

/* A full disk must not keep a pod from going. */
void dra__drop(struct dra *dra, const json_t *record)
{
    struct err err;
    pthread_mutex_lock(&dra->lock);
    if (put(dra, record, NULL, &err))
        log_warn("kubelet", "%s", err.message);
    pthread_mutex_unlock(&dra->lock);
}

json_t *dra__records(struct dra *dra, const char *pod)
{
    json_t *found = json_array(), *record;
    const char *key;
    pthread_mutex_lock(&dra->lock);
    json_object_foreach(dra->records, key, record)
    {
        if (!pod || !strcmp(json_str_or_empty(record, "pod"), pod))
            json_array_append_new(found, json_deep_copy(record));
    }
    pthread_mutex_unlock(&dra->lock);
    return found;
}

/* ---- what is left over ---- */

/* No pod is to come for devices that nobody would prepare. */
static int withdraw_slices(struct dra *dra, struct err *err)
{
    struct kubelet *k = dra->kubelet;
    mem_auto char *selector = mem_printf("spec.nodeName=%s", k->node_name);
    json_auto_t *slices = NULL;
    int rc = client_list(k->client, &kube_resourceslices, NULL, NULL, selector, &slices, err);
    for (size_t i = 0; !rc && i < json_array_size(slices); i++) {
        const json_t *slice = json_array_get(slices, i);
        json_auto_t *driver = dra__driver(dra, json_str_or_empty(slice, "spec", "driver"));
        if (!driver)
            rc = client_delete(k->client, &kube_resourceslices, NULL, kube_name(slice), NULL, err);
    }
    return rc;
}

/* Of pods that have gone from both the API and the runtime while no kubelet ran. */
static int release_strays(struct dra *dra, struct err *err)
{
    struct kubelet *k = dra->kubelet;
    json_auto_t *records = dra__records(dra, NULL);
    int rc = 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);
        json_auto_t *driver = dra__driver(dra, json_str_or_empty(record, "driver"));
        kubelet_lock(k);
        bool stray = k->synced && !kubelet_pod_find(k, json_str_or_empty(record, "pod"));
        kubelet_unlock(k);
        if (stray && driver)
            rc = dra_release(dra, json_str_or_empty(record, "pod"), err) ?: rc;
    }
    return rc;
}

static int64_t sweep(struct task *task)
{
    struct dra *dra = (struct dra *)((char *)task - offsetof(struct dra, sweep_task));
    struct err err;
    int rc = release_strays(dra, &err);
    pthread_mutex_lock(&dra->lock);
    int64_t due_us = dra->sweep_us;
    pthread_mutex_unlock(&dra->lock);
    if (clock_mono_us() < due_us)
        return due_us;
    if (!withdraw_slices(dra, &err) && !rc)
        return POOL_NEVER;
    log_warn("kubelet", "DRA drivers: %s", err.message);
    return clock_mono_us() + SWEEP_US;
}

/* ---- beginning and end ---- */

static void on_claim(void *arg, enum client_event event, const json_t *claim)
{
    struct kubelet *k = arg;
    (void)event;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool concerned = !strcmp(pod->namespace, kube_namespace(claim)) && dra_entries(pod->object);
        pod_unlock(pod);
        if (concerned)
            pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
}

void dra__watch_claims(struct dra *dra)
{
    if (!atomic_exchange(&dra->watches, true))
        dra->claim_watch =
            client_watch_start_metadata(dra->kubelet->client, &kube_resourceclaims, on_claim, dra->kubelet);
}

struct dra *dra_new(struct kubelet *k)
{
    struct dra *dra = mem_alloc(sizeof(*dra));
    mem_auto char *path = records_path(k);
    *dra = (struct dra){.kubelet = k, .drivers = json_object(), .records = json_object()};
    json_object_update_new(dra->records, json_load_file(path, 0, NULL));
    pthread_mutex_init(&dra->lock, NULL);
    keyed_mutex_init(&dra->locks);
    task_init(&dra->sweep_task, sweep, NULL);
    return dra;
}

void dra_free(struct dra *dra)
{
    client_watch_stop(dra->claim_watch);
    pool_cancel(dra->kubelet->pool, &dra->sweep_task);
    json_decref(dra->drivers);
    json_decref(dra->records);
    keyed_mutex_destroy(&dra->locks);
    pthread_mutex_destroy(&dra->lock);
    free(dra);
}
