/* Releases a pod's volumes by passing each record to the plugin of its kind; see volume_records.h. */
#include "volume/volume_records.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"
#include "volume/csi/csi.h"
#include "volume/drivers/flex_volume.h"
#include "volume/drivers/scsi_volume.h"

#include <string.h>

static int release(struct volume_records *r, struct csi *csi, const json_t *record, struct err *err)
{
    if (json_object_get(record, "disk"))
        return scsi_volume_release(r, record, err);
    if (json_object_get(record, "program"))
        return flex_volume_release(r, record, err);
    return csi_release(csi, record, err);
}

int volume_records_release(struct volume_records *r, struct csi *csi, const char *uid, const char *pod_dir,
                           struct err *err)
{
    json_auto_t *records = volume_records_all(r);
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
        if (release(r, csi, record, &own))
            rc = err_set(err, own.code, "%s", own.message);
    }
    return rc;
}
