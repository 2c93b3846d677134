/* See csi.h: startup, shutdown, and the events that make a pod check its volumes again. */
#include "volume/csi/csi_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/wakeups.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "volume/claim_volume.h"

#include <string.h>

int csi__share(struct csi *csi, struct err *err)
{
    const char *dir = csi->host->plugin_dir;
    keyed_mutex_lock(&csi->records->locks, VOLUME_RECORDS_NODE_LOCK);
    int rc = mounts_share(dir) ? 0 : err_set_errno(err, "share the mounts below %s", dir);
    keyed_mutex_unlock(&csi->records->locks, VOLUME_RECORDS_NODE_LOCK);
    return rc;
}

int csi_share_for(struct csi *csi, const struct pod_mounts *mounts, struct err *err)
{
    const char *dir = csi->host->plugin_dir;
    for (size_t i = 0; i < mounts->count; i++)
        if (mounts->items[i].propagation && !strncmp(mounts->items[i].host_path, dir, strlen(dir)))
            return csi__share(csi, err);
    return 0;
}

static void on_claim(void *arg, enum client_event event, const json_t *claim)
{
    const struct volume_host *host = ((struct csi *)arg)->host;
    if (event == CLIENT_MODIFIED || event == CLIENT_ADDED)
        host->ops->claim_changed(host->arg, claim);
}

static void on_attachment(void *arg, enum client_event event, const json_t *attachment)
{
    const struct volume_host *host = ((struct csi *)arg)->host;
    if (event != CLIENT_DELETED && json_bool_at(attachment, "status", "attached") &&
        !strcmp(json_str_or_empty(attachment, "spec", "nodeName"), host->node_name))
        host->ops->wake_pods(host->arg);
}

/* It may have been deleted, or have been in a history that has lost. */
static void on_own_node(void *arg, enum client_event event, const json_t *node)
{
    struct csi *csi = arg;
    if (event != CLIENT_SYNCED && !strcmp(kube_name(node), csi->host->node_name))
        pool_schedule(csi->host->pool, &csi->registry_task, 0);
}

void csi__driver_came(struct csi *csi)
{
    const struct volume_host *host = csi->host;
    host->ops->wake_pods(host->arg);
    pool_schedule(host->pool, &csi->unstage_task, 0);
    if (csi->node_watch)
        return;
    csi->node_watch = client_watch_start_metadata(host->client, &kube_csinodes, on_own_node, csi);
    csi->claim_watch = client_watch_start_metadata(host->client, &claim_volume_claims, on_claim, csi);
    csi->attachment_watch =
        client_watch_start(host->client, &kube_volumeattachments, NULL, NULL, on_attachment, csi);
}

struct csi *csi_new(const struct volume_host *host, struct volume_records *records)
{
    struct csi *csi = mem_alloc(sizeof(*csi));
    *csi = (struct csi){
        .host = host, .drivers = json_object(), .records = records, .device_drivers = json_object()};
    pthread_mutex_init(&csi->lock, NULL);
    task_init(&csi->registry_task, csi__look_for_drivers, NULL);
    task_init(&csi->unstage_task, csi__unstage_task, NULL);
    return csi;
}

/* The charts of drivers mount these directories, and want them to be there. */
void csi_start(struct csi *csi)
{
    const struct volume_host *host = csi->host;
    struct err err;
    mem_auto char *pods = mem_printf("%s/pods", host->plugin_dir),
                  *plugins = mem_printf("%s/plugins", host->plugin_dir);
    mem_auto char *registry = mem_printf("%s/" CSI__REGISTRY, host->plugin_dir);
    if (volume_make_dirs(pods, 0750, &err) || volume_make_dirs(plugins, 0750, &err) ||
        volume_make_dirs(registry, 0750, &err) ||
        wakeups_on_directory(host->wakeups, registry, &csi->registry_task, &err))
        log_warn("kubelet", "no CSI driver can register: %s", err.message);
}

void csi_free(struct csi *csi)
{
    client_watch_stop(csi->node_watch);
    client_watch_stop(csi->claim_watch);
    client_watch_stop(csi->attachment_watch);
    pool_cancel(csi->host->pool, &csi->registry_task);
    pool_cancel(csi->host->pool, &csi->unstage_task);
    json_decref(csi->drivers);
    json_decref(csi->device_drivers);
    pthread_mutex_destroy(&csi->lock);
    free(csi);
}
