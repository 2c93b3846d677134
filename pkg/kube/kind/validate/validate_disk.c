/* Validates iSCSI and Fibre Channel volumes. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#include <fnmatch.h>
#include <string.h>

#define LUN_MAX 255

/* Kubernetes also demands a colon in an IQN, which RFC 3720 does not. */
static void check_iscsi_name(struct field_errors *errors, const struct where *at, const char *name)
{
    size_t digits = strlen(name) < 4 ? 0 : strlen(name) - 4;
    bool is_valid = !fnmatch("iqn.[0-9][0-9][0-9][0-9]-[0-9][0-9].?*", name, 0) ||
                    (!strncmp(name, "eui.", 4) && digits == 16) ||
                    (!strncmp(name, "naa.", 4) && digits == 32);
    if (*name && !is_valid)
        error_invalid_text(errors, at, name, "must be valid format starting with iqn, eui, or naa");
}

static void check_iscsi(struct field_errors *errors, const struct where *at, const json_t *iscsi)
{
    check_iscsi_name(errors, AT(at, "iqn"), text_at(iscsi, "iqn"));
    check_iscsi_name(errors, AT(at, "initiatorname"), text_at(iscsi, "initiatorName"));
    check_range(errors, AT(at, "lun"), int_at(iscsi, "lun"), 0, LUN_MAX);
    if ((json_bool_at(iscsi, "chapAuthDiscovery") || json_bool_at(iscsi, "chapAuthSession")) &&
        !json_at(iscsi, "secretRef"))
        error_required(errors, AT(at, "secretRef"), "");
}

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
        check_iscsi(errors, AT(at, "iscsi"), iscsi);
    else if (fc)
        check_fc(errors, AT(at, "fc"), fc);
}
