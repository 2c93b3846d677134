/*
 * Validates iSCSI and Fibre Channel volumes, refusing those that no node could mount. Names that Kubernetes
 * refuses are accepted, because working targets may have them.
 */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#define LUN_MAX 255

static void check_fc(struct field_errors *errors, const struct where *at, const json_t *fc)
{
    const json_t *ports = json_object_get(fc, "targetWWNs");
    bool by_port = json_array_size(ports), by_id = json_array_size(json_object_get(fc, "wwids"));
    if (!by_port && !by_id)
        error_required(errors, AT(at, "targetWWNs"), "must specify either targetWWNs or wwids, but not both");
    if (by_port && by_id)
        error_invalid(errors, AT(at, "targetWWNs"), ports,
                      "targetWWNs and wwids can not be specified simultaneously");
    if (by_port && !json_object_get(fc, "lun"))
        error_required(errors, AT(at, "lun"), "lun is required if targetWWNs is specified");
    else if (by_port)
        check_range(errors, AT(at, "lun"), int_at(fc, "lun"), 0, LUN_MAX);
}

void check_disk(struct field_errors *errors, const struct where *at, const json_t *volume)
{
    const json_t *iscsi = json_object_get(volume, "iscsi"), *fc = json_object_get(volume, "fc");
    if (iscsi)
        check_range(errors, AT(AT(at, "iscsi"), "lun"), int_at(iscsi, "lun"), 0, LUN_MAX);
    else if (fc)
        check_fc(errors, AT(at, "fc"), fc);
}
