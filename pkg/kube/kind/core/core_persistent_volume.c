/* PersistentVolumes. */
#include "kind/validate/validate_storage.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

static void check_capacity(struct field_errors *errors, const struct where *at, const json_t *capacity)
{
    const char *name;
    json_t *amount;
    if (!json_object_size(capacity))
        error_required(errors, at, "");
    if (json_object_size(capacity) != 1 || !json_object_get(capacity, "storage")) {
        mem_auto char *text = json_dumps(capacity ? capacity : json_null(), JSON_COMPACT | JSON_ENCODE_ANY);
        struct buf field buf_auto = BUF_INIT;
        where_append(&field, at);
        field_errors_add(errors, "FieldValueNotSupported", buf_str(&field),
                         "Unsupported value: %s: supported values: \"storage\"", text);
    }
    json_object_foreach((json_t *)capacity, name, amount) check_amount(errors, AT_KEY(at, name), amount);
}

static void check_affinity_of_volume(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *affinity = json_object_get(spec, "nodeAffinity");
    const json_t *required = json_object_get(affinity, "required");
    if (required)
        check_node_selector(errors, AT(at, "required"), required);
    else if (affinity)
        error_required(errors, AT(at, "required"), "must specify required node constraints");
    else if (json_object_get(spec, "local") && !json_object_get(spec, "hostPath"))
        error_required(errors, at, "Local volume requires node affinity");
}

/* What a volume is stays; where it can be reached from may be told later. */
static void check_update(struct field_errors *errors, const json_t *spec, const json_t *old)
{
    json_auto_t *now = json_object(), *before = json_object();
    const char *name;
    json_t *value;
    static const char *const others[] = {
        "capacity",     "accessModes", "claimRef",     "persistentVolumeReclaimPolicy", "storageClassName",
        "mountOptions", "volumeMode",  "nodeAffinity", "volumeAttributesClassName",     NULL};
    json_object_foreach((json_t *)spec, name, value) if (!is_one_of(name, others))
        json_object_set(now, name, value);
    json_object_foreach((json_t *)old, name, value) if (!is_one_of(name, others))
        json_object_set(before, name, value);
    if (!json_equal(now, before))
        error_changed(errors, AT(AT(NULL, "spec"), "persistentvolumesource"),
                      "spec.persistentvolumesource is immutable after creation", now, before);
    check_immutable(errors, AT(NULL, "volumeMode"), json_object_get(spec, "volumeMode"),
                    json_object_get(old, "volumeMode"), "field is immutable");
    if (json_object_get(old, "nodeAffinity"))
        check_immutable(errors, AT(NULL, "nodeAffinity"), json_object_get(spec, "nodeAffinity"),
                        json_object_get(old, "nodeAffinity"),
                        "field is immutable, except for updating from beta label to GA");
}

/* A replicated volume goes on in another directory of another node, and so may a retained one. */
static json_t *spec_before(const json_t *old, const json_t *spec)
{
    json_t *before = json_copy(json_object_get(old, "spec"));
    bool retained = storage_awaits_decision(old) && json_object_get(spec, "local") &&
                    storage_is_built_in(json_str(old, "metadata", "annotations", STORAGE_MADE_BY));
    if (retained)
        json_object_del(before, "hostPath");
    if (retained || storage_is_replicated(old)) {
        json_object_set(before, "local", json_object_get(spec, "local"));
        json_object_set(before, "nodeAffinity", json_object_get(spec, "nodeAffinity"));
    }
    return before;
}

static void check_attributes_class(struct field_errors *errors, const struct where *at, const json_t *spec,
                                   const json_t *before)
{
    const json_t *class = json_object_get(spec, "volumeAttributesClassName");
    const struct where *class_at = AT(at, "volumeAttributesClassName");
    if (!class && before)
        error_forbidden(errors, class_at, "update from non-nil value to nil is forbidden");
    if (!class || json_equal(class, before))
        return;
    if (json_string_length(class))
        check_name(errors, class_at, json_string_value(class), name_check_dns_subdomain);
    else
        error_required(errors, class_at, "an empty string is disallowed");
    if (!json_object_get(spec, "csi"))
        error_required(errors, AT(at, "csi"), "has to be specified when using volumeAttributesClassName");
}

static json_t *mirror_of(const json_t *volume)
{
    const char *text = json_str_or_empty(volume, "metadata", "annotations", STORAGE_MIRROR);
    return json_parse(text, strlen(text), NULL);
}

/* With an earlier record, a replica that lacks writes could take over. */
static void check_mirror(struct field_errors *errors, const json_t *object, const json_t *old)
{
    json_auto_t *record = mirror_of(object), *before = storage_is_mirrored(old) ? mirror_of(old) : NULL;
    bool is_earlier = json_equal(json_at(record, "id"), json_at(before, "id")) &&
                      json_int_or(0, record, "epoch") < json_int_or(0, before, "epoch");
    if (json_at(before, "id") && (!storage_is_mirrored(object) || !json_at(record, "id") || is_earlier))
        error_forbidden(errors, AT(AT(NULL, "metadata"), "annotations"),
                        STORAGE_MIRROR
                        " and the provisioner of a mirrored volume cannot be removed or set back");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const policies[] = {"Delete", "Recycle", "Retain", NULL};
    static const char *const modes[] = {"Block", "Filesystem", NULL};
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    check_access_modes(errors, AT(at, "accessModes"), json_object_get(spec, "accessModes"), "");
    check_capacity(errors, AT(at, "capacity"), json_object_get(spec, "capacity"));
    check_enum(errors, AT(at, "persistentVolumeReclaimPolicy"),
               text_at(spec, "persistentVolumeReclaimPolicy"), policies);
    check_affinity_of_volume(errors, AT(at, "nodeAffinity"), spec);
    check_persistent_source(errors, at, spec);
    if (!old)
        check_disk(errors, at, spec);
    if (*text_at(spec, "storageClassName"))
        check_name(errors, AT(at, "storageClassName"), text_at(spec, "storageClassName"),
                   name_check_dns_subdomain);
    check_enum(errors, AT(at, "volumeMode"), text_at(spec, "volumeMode"), modes);
    check_attributes_class(errors, at, spec, json_at(old, "spec", "volumeAttributesClassName"));
    check_trash_annotation(errors, object, old);
    check_mirror(errors, object, old);
    json_auto_t *before = spec_before(old, spec);
    if (old)
        check_update(errors, spec, before);
}

static void create(json_t *object, int64_t now_us)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    json_object_set_new(object, "status",
                        json_pack("{ss ss}", "phase", "Pending", "lastPhaseTransitionTime", now));
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    (void)old;
    if (!strcmp(json_str_or_empty(object, "spec", "persistentVolumeReclaimPolicy"), "Recycle"))
        warn_at(
            out, AT(at, "persistentVolumeReclaimPolicy"),
            "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic "
            "provisioning.");
}

/* That it was taken from a node out of reach: on the other side that one may have gone on with it. */
static bool one_sided(const struct kind_change *change)
{
    const char *text = json_str_or_empty(change->after, "metadata", "annotations", STORAGE_COPIES);
    json_auto_t *state = json_parse(text, strlen(text), NULL);
    return change->before && json_bool_at(state, "from", "lost") &&
           !json_equal(json_at(change->before, "spec", "local"), json_at(change->after, "spec", "local"));
}

/* Each proposal of a replica has a random token, so two branches that have reached the same epoch differ. */
static json_t *fencing_state(const json_t *object)
{
    json_auto_t *record = storage_is_mirrored(object) ? mirror_of(object) : NULL;
    if (!json_at(record, "id"))
        return NULL;
    json_t *tokens = json_object(), *report;
    const char *node;
    json_object_foreach(json_at(record, "replicas"), node, report)
    {
        if (json_at(report, "token"))
            json_object_set(tokens, node, json_at(report, "token"));
    }
    return json_pack("{sO sO* sO* sO* sb so}", "id", json_at(record, "id"), "epoch", json_at(record, "epoch"),
                     "primary", json_at(record, "primary"), "secondary", json_at(record, "secondary"),
                     "inSync", json_bool_at(record, "inSync"), "tokens", tokens);
}

/* ---- columns ---- */

static json_t *cell_modes(const struct table__call *call)
{
    return table__access_modes(json_at(call->object, "spec", "accessModes"));
}

/* volume_claim(): "namespace/name" */
static json_t *cell_claim(const struct table__call *call)
{
    const json_t *ref = json_at(call->object, "spec", "claimRef");
    return ref ? json_sprintf("%s/%s", text_at(ref, "namespace"), text_at(ref, "name")) : json_string("");
}

static const struct table__function cells[] = {
    {"volume_access_modes", cell_modes},
    {"volume_attributes_class", table__attributes_class},
    {"volume_claim", cell_claim},
    {"volume_class", table__storage_class},
    {"volume_mode", table__volume_mode},
    {"volume_phase", table__storage_phase},
    {NULL, NULL},
};

KIND_RULES(core_persistent_volume) = {
    .name = name_check_dns_subdomain,
    .defaults = default_storage_phase,
    .create = create,
    .validate = validate,
    .enumerates = true,
    .warn = warn,
    .one_sided = one_sided,
    .fencing_state = fencing_state,
    .cells = cells,
};
