/* The kubelet's side of volume/volume_host.h. */
#include "kubelet/kubelet_internal.h"

#include "client/kube.h"
#include "kubelet/device/dra.h"
#include "object/storage.h"

#include <string.h>

/* No other thread uses the table of pods yet. */
static void pod_found(void *arg, const char *uid, const char *namespace, const char *name)
{
    if (!kubelet_pod_find(arg, uid))
        kubelet_pod_add(arg, uid, namespace, name);
}

static void claim_changed(void *arg, const json_t *claim)
{
    struct kubelet *k = arg;
    pthread_mutex_lock(&k->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pthread_mutex_lock(&pod->lock);
        bool uses =
            !strcmp(pod->namespace, kube_namespace(claim)) && storage_pod_uses(pod->object, kube_name(claim));
        pod->volumes_dirty = pod->volumes_dirty || uses;
        pthread_mutex_unlock(&pod->lock);
        if (uses)
            pool_schedule(k->pool, &pod->task, 0);
    }
    pthread_mutex_unlock(&k->lock);
}

static void wake_pods(void *arg)
{
    kubelet_wake_pods(arg);
}

static const char *refuse_device_driver(const json_t *driver)
{
    return dra_service(driver) ? NULL : "the driver supports neither v1.DRAPlugin nor v1beta1.DRAPlugin";
}

static void set_device_drivers(void *arg, const json_t *drivers)
{
    struct kubelet *k = arg;
    dra_set_drivers(k->dra, drivers);
}

struct volume_host kubelet_volume_host(struct kubelet *k)
{
    static const struct volume_host_ops ops = {.pod_found = pod_found,
                                               .claim_changed = claim_changed,
                                               .wake_pods = wake_pods,
                                               .device_driver_type = DRA_PLUGIN_TYPE,
                                               .refuse_device_driver = refuse_device_driver,
                                               .set_device_drivers = set_device_drivers};
    return (struct volume_host){.client = k->client,
                                .events = k->events,
                                .pool = k->pool,
                                .plugin_calls = k->plugin_calls,
                                .node_name = k->node_name,
                                .data_dir = k->data_dir,
                                .plugin_dir = k->plugin_dir,
                                .stopping = &k->stopping,
                                .ops = &ops,
                                .arg = k};
}
