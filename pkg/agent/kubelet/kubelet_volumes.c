/* The kubelet's side of volume/volume_host.h, and what else makes it refresh volumes. */
#include "kubelet/kubelet_internal.h"

#include "client/kube.h"
#include "helpers/certificates.h"
#include "kubelet/device/dra.h"
#include "object/storage.h"

#include <string.h>

/* No other thread uses the table of pods yet. */
UNCHECKED_LOCKS
static void pod_found(void *arg, const char *uid, const char *namespace, const char *name)
{
    if (!kubelet_pod_find(arg, uid))
        kubelet_pod_add(arg, uid, namespace, name);
}

/* Sets the volumes of those pods up again that use the object. */
static void refresh_users(struct kubelet *k, bool (*uses)(const json_t *pod, const json_t *object),
                          const json_t *object)
{
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool concerned = uses(pod->object, object);
        pod->volumes_dirty = pod->volumes_dirty || concerned;
        pod_unlock(pod);
        if (concerned)
            pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
}

static bool uses_claim(const json_t *pod, const json_t *claim)
{
    return !strcmp(kube_namespace(pod), kube_namespace(claim)) && storage_pod_uses(pod, kube_name(claim));
}

static void claim_changed(void *arg, const json_t *claim)
{
    refresh_users(arg, uses_claim, claim);
}

/* A selector may have matched the labels that the bundle had before. */
static bool may_use_trust_bundle(const json_t *pod, const json_t *bundle)
{
    (void)bundle;
    return pod_has_projection(pod, "clusterTrustBundle", NULL);
}

static void on_trust_bundle(void *arg, enum client_event event, const json_t *bundle)
{
    if (event != CLIENT_SYNCED)
        refresh_users(arg, may_use_trust_bundle, bundle);
}

void kubelet_watch_trust_bundles(struct kubelet *k)
{
    static pthread_mutex_t once = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&once);
    if (!k->trust_bundle_watch)
        k->trust_bundle_watch =
            client_watch_start_metadata(k->client, &kube_trust_bundles, on_trust_bundle, k);
    pthread_mutex_unlock(&once);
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
