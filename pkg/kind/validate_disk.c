/* The names and numbers of disks by iSCSI and Fibre Channel. Kubernetes takes any text for a WWN. */
#include "kind/validate_storage.h"

#include "codec/json.h"
#include "pattern/pattern.h"

#include <assert.h>
#include <string.h>

#define LUN_MAX 255
#define FORMAT_FAULT "must be valid format"
#define PREFIX_FAULT FORMAT_FAULT " starting with iqn, eui, or naa"

/* What Kubernetes lets through of RFC 3720, 3.2.6.3, and RFC 3980. */
static const struct {
    const char *prefix, *pattern;
} forms[] = {
    {"iqn", "iqn\\.[0-9]{4}-[0-9]{2}\\.[0-9A-Za-z.-]+:[^\\s$&*,;|]+$"},
    {"eui", "^eui.[0-9A-Za-z]{16}$"},
    {"naa", "^naa.[0-9A-Za-z]{32}$"},
};

static bool matches(const char *source, const char *text)
{
    struct err err;
    struct pattern *pattern = pattern_compile(source, strlen(source), &err);
    assert(pattern);
    bool found = pattern_matches(pattern, text, strlen(text));
    pattern_free(pattern);
    return found;
}

/* unknown: what is said of a name that begins like none of the forms. */
static void check_iscsi_name(struct field_errors *errors, const struct where *at, const char *name,
                             const char *unknown)
{
    for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++) {
        if (strncmp(name, forms[i].prefix, strlen(forms[i].prefix)) != 0)
            continue;
        if (!matches(forms[i].pattern, name))
            error_invalid_text(errors, at, name, FORMAT_FAULT);
        return;
    }
    error_invalid_text(errors, at, name, unknown);
}

static void check_iscsi(struct field_errors *errors, const struct where *at, const json_t *iscsi,
                        bool persistent)
{
    const char *iqn = text_at(iscsi, "iqn"), *initiator = json_str(iscsi, "initiatorName");
    if (*iqn)
        check_iscsi_name(errors, AT(at, "iqn"), iqn, persistent ? FORMAT_FAULT : PREFIX_FAULT);
    check_range(errors, AT(at, "lun"), int_at(iscsi, "lun"), 0, LUN_MAX);
    if (initiator)
        check_iscsi_name(errors, AT(at, "initiatorname"), initiator, PREFIX_FAULT);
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

void check_disk(struct field_errors *errors, const struct where *at, const json_t *volume, bool persistent)
{
    const json_t *iscsi = json_object_get(volume, "iscsi"), *fc = json_object_get(volume, "fc");
    if (iscsi)
        check_iscsi(errors, AT(at, "iscsi"), iscsi, persistent);
    else if (fc)
        check_fc(errors, AT(at, "fc"), fc);
}
