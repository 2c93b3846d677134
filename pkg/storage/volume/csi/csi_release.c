/* Tears down a pod's CSI volume from its record: unpublishes it, and unstages it after its last pod. */
#include "volume/csi/csi_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"

#include <libgen.h>
#include <string.h>
#include <unistd.h>

#define UNSTAGE_AGAIN_US INT64_C(5000000)

static const struct plugin_method node_unpublish =
    PLUGIN_METHOD(CSI__NODE "NodeUnpublishVolume", unpublish, empty, CSI__TIMEOUT_S);
static const struct plugin_method node_unstage =
    PLUGIN_METHOD(CSI__NODE "NodeUnstageVolume", unstage, empty, CSI__TIMEOUT_S);

/* Removes path, its parent, and further up what is the pod's alone; but only while they are empty, since what
 * a driver has left may be data. */
static void remove_empty(const char *path, const char *uid)
{
    mem_auto char *rest = mem_strdup(path);
    rmdir(rest);
    char *dir = dirname(rest);
    do
        rmdir(dir);
    while (*uid && strstr(dir = dirname(dir), uid));
}

/* A driver that does not know the volume any more has done its part, unless it is mounted. */
static int undo(struct csi *csi, const json_t *driver, const struct plugin_method *method,
                const json_t *record, const char *path, struct err *err)
{
    int rc = csi__call(csi, driver, method, record, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (mounts_has(path))
        return err_set(err, ERR_CONFLICT, "the driver has left %s mounted", path);
    remove_empty(path, json_str_or_empty(record, "pod", "uid"));
    return 0;
}

static size_t users_of(struct csi *csi, const char *staging)
{
    json_auto_t *records = volume_records_all(csi->records);
    const char *target;
    json_t *record;
    size_t users = 0;
    json_object_foreach(records, target, record)
    {
        users += !strcmp(json_str_or_empty(record, "staging_target_path"), staging) &&
                 !json_bool_at(record, "refused");
    }
    return users;
}

/* A driver that has refused a volume may refuse to give it back, too, and the pod would stay for ever. */
static int forget(struct csi *csi, const json_t *record)
{
    const char *id = json_str_or_empty(record, "volume_id"), *uid = json_str_or_empty(record, "pod", "uid"),
               *staging = json_str(record, "staging_target_path");
    keyed_mutex_lock(&csi->records->locks, id);
    remove_empty(json_str_or_empty(record, "target_path"), uid);
    if (staging && users_of(csi, staging) == 0)
        remove_empty(staging, uid);
    volume_records_drop(csi->records, record);
    keyed_mutex_unlock(&csi->records->locks, id);
    return 0;
}

/* In the volume's turn. */
static int unstage(struct csi *csi, const json_t *driver, const json_t *record, struct err *err)
{
    const char *staging = json_str(record, "staging_target_path");
    int rc =
        staging && users_of(csi, staging) == 1 ? undo(csi, driver, &node_unstage, record, staging, err) : 0;
    if (!rc)
        volume_records_drop(csi->records, record);
    return rc;
}

/* The pod does not wait for that; the volume stays attached. */
static int unstage_later(struct csi *csi, const json_t *record, struct err *err)
{
    json_auto_t *rest = json_deep_copy(record);
    json_object_del(rest, "published");
    json_object_set_new(rest, "unpublished", json_true());
    int rc = volume_records_keep(csi->records, rest, err);
    pool_schedule(csi->host->pool, &csi->unstage_task, clock_mono_us() + UNSTAGE_AGAIN_US);
    return rc;
}

static int release(struct csi *csi, const json_t *record, struct err *err)
{
    const char *id = json_str_or_empty(record, "volume_id");
    json_auto_t *driver = csi__driver(csi, json_str_or_empty(record, "driver"), err);
    if (!driver)
        return err->code;
    keyed_mutex_lock(&csi->records->locks, id);
    int rc = undo(csi, driver, &node_unpublish, record, json_str_or_empty(record, "target_path"), err);
    if (!rc && unstage(csi, driver, record, err))
        rc = unstage_later(csi, record, err);
    keyed_mutex_unlock(&csi->records->locks, id);
    return rc;
}

static int unstage_left(struct csi *csi, const char *target, const json_t *seen, struct err *err)
{
    const char *id = json_str_or_empty(seen, "volume_id");
    json_auto_t *driver = csi__driver(csi, json_str_or_empty(seen, "driver"), err);
    if (!driver)
        return err->code;
    keyed_mutex_lock(&csi->records->locks, id);
    json_auto_t *now = volume_records_all(csi->records); /* the pod may have come back */
    int rc = json_bool_at(now, target, "unpublished") ? unstage(csi, driver, seen, err) : 0;
    keyed_mutex_unlock(&csi->records->locks, id);
    return rc;
}

int64_t csi__unstage_task(struct task *task)
{
    struct csi *csi = (struct csi *)((char *)task - offsetof(struct csi, unstage_task));
    json_auto_t *records = volume_records_all(csi->records);
    const char *target;
    json_t *record;
    int64_t again_us = POOL_NEVER;
    json_object_foreach(records, target, record)
    {
        struct err err;
        if (!json_bool_at(record, "unpublished") || !unstage_left(csi, target, record, &err))
            continue;
        log_warn("kubelet", "volume %s stays staged: %s", json_str_or_empty(record, "volume_id"),
                 err.message);
        again_us = clock_mono_us() + UNSTAGE_AGAIN_US;
    }
    return again_us;
}

int csi_release(struct csi *csi, const json_t *record, struct err *err)
{
    if (json_bool_at(record, "unpublished"))
        return 0;
    return json_bool_at(record, "refused") ? forget(csi, record) : release(csi, record, err);
}
