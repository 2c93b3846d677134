/* Volume usage statistics, as a CSI driver reports them; see csi.h. */
#include "volume/csi/csi_internal.h"

#include "codec/json.h"

#define TIMEOUT_S 3 /* a scraper waits for all volumes of the node */

enum { UNIT_BYTES = 1, UNIT_INODES = 2 };

static const struct plugin_method get_stats =
    PLUGIN_METHOD(CSI__NODE "NodeGetVolumeStats", volume_place, volume_usages, TIMEOUT_S);

bool csi_stats(struct csi *csi, const char *path, json_t **out)
{
    struct err err;
    json_auto_t *record = volume_records_find(csi->records, path);
    json_auto_t *driver = csi__driver(csi, json_str_or_empty(record, "driver"), &err), *answer = NULL;
    if (csi_can(driver, CSI_STATS))
        plugin_call(csi->host->plugin_calls, json_str_or_empty(driver, "endpoint"), &get_stats, record,
                    &answer, &err);
    *out = answer ? json_object() : NULL;
    size_t i;
    json_t *usage;
    json_array_foreach(json_at(answer, "usage"), i, usage)
    {
        bool bytes = json_int_or(0, usage, "unit") == UNIT_BYTES;
        if (!bytes && json_int_or(0, usage, "unit") != UNIT_INODES)
            continue;
        json_object_set(*out, bytes ? "availableBytes" : "inodesFree", json_at(usage, "available"));
        json_object_set(*out, bytes ? "capacityBytes" : "inodes", json_at(usage, "total"));
        json_object_set(*out, bytes ? "usedBytes" : "inodesUsed", json_at(usage, "used"));
    }
    return record && !json_object_get(record, "disk"); /* which the kernel knows without asking a server */
}
