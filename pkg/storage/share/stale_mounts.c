/* See stale_mounts.h. */
#include "share/stale_mounts.h"

#include "base/log.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "reconcile/reconciler.h"
#include "share/share_plan.h"
#include "volume/drivers/nfs_volume.h"

#include <string.h>

/* No event says that a process has made its next request, or that the kubelet is stopping a pod. */
#define ABORT_US INT64_C(250000)
#define LOOK_US INT64_C(1000000)

static const struct client_resource persistent_volumes = {"", "v1", "persistentvolumes"};

static const json_t *volume_of(const json_t *volumes, const json_t *mount)
{
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (!strcmp(kube_name(json_array_get(volumes, i)), json_str_or_empty(mount, "volume")))
            return json_array_get(volumes, i);
    return NULL;
}

/* The watch may be behind, or show a merge in progress. An agent may not read the volume once its pods are
 * gone. */
static bool is_certainly_stale(struct client *client, const json_t *mount)
{
    const char *name = json_str_or_empty(mount, "volume");
    json_auto_t *volume = NULL;
    if (!merge_gate_is_open(client, GATE_DESTROY, name))
        return false;
    int rc = client_get(client, &persistent_volumes, NULL, name, &volume, &(struct err){0});
    return rc ? rc == ERR_NOT_FOUND || rc == ERR_FORBIDDEN : !share_serves_mount(volume, mount);
}

int64_t stale_mounts_abort(struct client *client, const char *data_dir, const char *table,
                           const json_t *volumes)
{
    json_auto_t *mounts = nfs_volume_shared_mounts(data_dir, table);
    int64_t due_us = RECONCILE_NEVER;
    struct err err;
    json_t *mount;
    size_t i;
    json_array_foreach(mounts, i, mount)
    {
        bool listed = share_serves_mount(volume_of(volumes, mount), mount);
        if (listed || (json_bool_at(mount, "stopping") && !is_certainly_stale(client, mount)))
            json_object_set_new(mount, "served", json_true());
        due_us = listed ? due_us : LOOK_US;
    }
    json_array_foreach(mounts, i, mount)
    {
        if (!share_may_abort(mounts, mount))
            continue;
        if (nfs_volume_abort(json_str_or_empty(mount, "point"), &err))
            log_warn("storage", "%s", err.message);
        else
            due_us = ABORT_US;
    }
    return due_us;
}
