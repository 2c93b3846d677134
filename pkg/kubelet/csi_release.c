/* A volume's way out of a pod, by its record: unpublished, and unstaged with the last pod that has it. */
#include "kubelet/csi_internal.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"
#include "kubelet/flex_volume.h"
#include "kubelet/scsi_volume.h"

#include <libgen.h>
#include <string.h>
#include <unistd.h>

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
    json_auto_t *records = csi__records(csi);
    const char *target;
    json_t *record;
    size_t users = 0;
    json_object_foreach(records, target, record)
    {
        users += !strcmp(json_str_or_empty(record, "staging_target_path"), staging);
    }
    return users;
}

static int release(struct csi *csi, const json_t *record, struct err *err)
{
    const char *id = json_str_or_empty(record, "volume_id"),
               *staging = json_str(record, "staging_target_path");
    json_auto_t *driver = csi__driver(csi, json_str_or_empty(record, "driver"), err);
    if (!driver)
        return err->code;
    turns_begin(&csi->turns, id);
    int rc = undo(csi, driver, &node_unpublish, record, json_str_or_empty(record, "target_path"), err);
    if (!rc && staging && users_of(csi, staging) == 1)
        rc = undo(csi, driver, &node_unstage, record, staging, err);
    if (!rc)
        csi__drop_record(csi, record);
    turns_end(&csi->turns, id);
    return rc;
}

static int release_any(struct csi *csi, const json_t *record, struct err *err)
{
    if (json_object_get(record, "disk"))
        return scsi_volume_release(csi, record, err);
    return json_object_get(record, "program") ? flex_volume_release(csi, record, err)
                                              : release(csi, record, err);
}

int csi_release(struct csi *csi, const char *uid, const char *pod_dir, struct err *err)
{
    json_auto_t *records = csi__records(csi);
    mem_auto char *parts = mem_printf("%s/volume-subpaths", pod_dir);
    const char *target;
    json_t *record;
    int rc = 0;
    json_object_foreach(records, target, record)
    {
        struct err own;
        if (strcmp(json_str_or_empty(record, "pod", "uid"), uid) != 0)
            continue;
        mounts_detach_below(parts); /* they would keep the volume mounted */
        if (release_any(csi, record, &own))
            rc = err_set(err, own.code, "%s", own.message);
    }
    return rc;
}
