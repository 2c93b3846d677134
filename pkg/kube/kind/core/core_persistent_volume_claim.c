/* PersistentVolumeClaims. */
#include "kind/validate/validate_storage.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/claim.h"
#include "object/quantity.h"
#include "object/storage.h"
#include "object/storage_rebind.h"

#include <string.h>

#define ATTRIBUTES_CLASS "volumeAttributesClassName"
#define BETA_CLASS "volume.beta.kubernetes.io/storage-class"

static const char *phase_of(const json_t *claim)
{
    return json_str_or_empty(claim, "status", "phase");
}

static void check_size(struct field_errors *errors, const struct where *at, const json_t *size)
{
    if (!size)
        error_required(errors, at, "");
    else
        check_amount(errors, at, size);
}

void check_claim_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const modes[] = {"Block", "Filesystem", NULL};
    check_access_modes(errors, AT(at, "accessModes"), json_object_get(spec, "accessModes"),
                       "at least 1 access mode is required");
    check_label_selector(errors, AT(at, "selector"), json_object_get(spec, "selector"));
    check_size(errors, AT_KEY(AT(at, "resources"), "storage"),
               json_at(spec, "resources", "requests", "storage"));
    if (*text_at(spec, "storageClassName"))
        check_name(errors, AT(at, "storageClassName"), text_at(spec, "storageClassName"),
                   name_check_dns_subdomain);
    check_enum(errors, AT(at, "volumeMode"), text_at(spec, "volumeMode"), modes);
}

static void check_source(struct field_errors *errors, const struct where *at, const json_t *source)
{
    const char *group = text_at(source, "apiGroup"), *kind = text_at(source, "kind");
    if (!source)
        return;
    if (!*text_at(source, "name"))
        error_required(errors, AT(at, "name"), "");
    if (!*kind)
        error_required(errors, AT(at, "kind"), "");
    if (*group)
        check_name(errors, AT(at, "apiGroup"), group, name_check_dns_subdomain);
    else if (strcmp(kind, "PersistentVolumeClaim") != 0)
        error_invalid_text(errors, at, kind,
                           "must be 'PersistentVolumeClaim' when referencing the default apiGroup");
}

static bool is_same_source(const json_t *a, const json_t *b)
{
    static const char *const names[] = {"apiGroup", "kind", "name", NULL};
    for (const char *const *name = names; *name; name++)
        if (strcmp(text_at(a, *name), text_at(b, *name)) != 0)
            return false;
    return true;
}

static void check_attributes_class(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    if (*text_at(spec, ATTRIBUTES_CLASS))
        check_name(errors, AT(at, ATTRIBUTES_CLASS), text_at(spec, ATTRIBUTES_CLASS),
                   name_check_dns_subdomain);
}

void check_new_claim_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *older = json_object_get(spec, "dataSource"),
                 *newer = json_object_get(spec, "dataSourceRef");
    check_source(errors, AT(at, "dataSource"), older);
    check_source(errors, AT(at, "dataSourceRef"), newer);
    if (older && newer && !is_same_source(older, newer))
        error_invalid(errors, AT(at, "dataSource"), older, "must match dataSourceRef");
    check_attributes_class(errors, at, spec);
}

void warn_of_claim_spec(json_t *out, const struct where *at, const json_t *spec)
{
    static const char *const lists[] = {"requests", "limits", NULL};
    for (const char *const *list = lists; *list; list++)
        warn_of_fraction(out, AT_KEY(AT(AT(at, "resources"), *list), "storage"),
                         json_str_or_empty(spec, "resources", *list, "storage"));
}

/* The older field alone names a claim or a snapshot. Kubernetes forgets anything else there, and charts count
 * on that with `dataSource: {}`. */
static void drop_unknown_source(json_t *spec)
{
    static const char *const known[] = {"/PersistentVolumeClaim", "snapshot.storage.k8s.io/VolumeSnapshot",
                                        STORAGE_SNAPSHOT_GROUP "/ClaimSnapshot", NULL};
    const json_t *source = json_object_get(spec, "dataSource");
    mem_auto char *kind = mem_printf("%s/%s", text_at(source, "apiGroup"), text_at(source, "kind"));
    if (!json_object_get(spec, "dataSourceRef") && !is_one_of(kind, known))
        json_object_del(spec, "dataSource");
}

/* Provisioners read the one or the other. Only the newer one can name another namespace. */
static void mirror_data_source(json_t *spec)
{
    json_t *older = json_object_get(spec, "dataSource"), *newer = json_object_get(spec, "dataSourceRef");
    if (older && !newer)
        json_object_set_new(spec, "dataSourceRef", json_copy(older));
    else if (newer && !older && !json_object_get(newer, "namespace"))
        json_object_set_new(spec, "dataSource", json_copy(newer));
}

/* ---- updates ---- */

/* Admission allows it only to katena's controller. */
static bool is_rebound(const json_t *claim, const json_t *old)
{
    const json_t *former = json_at(old, "spec", "volumeName");
    return json_equal(json_at(claim, "metadata", "annotations", REBIND_FORMER_VOLUME), former) &&
           !json_equal(json_at(claim, "spec", "volumeName"), former);
}

/* What an update may not change: a claim gets its volume and, where it named none, its class once, and asks
 * for another size once it is bound. */
static json_t *fixed_part(const json_t *claim, const json_t *old)
{
    json_t *spec = json_deep_copy(json_object_get(claim, "spec"));
    if (!*json_str_or_empty(old, "spec", "volumeName"))
        json_object_del(spec, "volumeName");
    if (!storage_names_class(old))
        json_object_del(spec, "storageClassName");
    if (!strcmp(phase_of(old), "Bound"))
        json_object_del(json_at(spec, "resources", "requests"), "storage");
    json_object_del(spec, ATTRIBUTES_CLASS);
    mirror_data_source(spec);
    return spec;
}

static void check_smaller(struct field_errors *errors, const json_t *claim, const json_t *old)
{
    int64_t now = storage_size(json_at(claim, "spec", "resources", "requests"));
    int64_t before = storage_size(json_at(old, "spec", "resources", "requests"));
    int64_t has = storage_size(json_at(old, "status", "capacity"));
    const struct where *requests = AT(AT(AT(NULL, "spec"), "resources"), "requests");
    if (now < before && now <= has)
        error_forbidden(errors, AT(requests, "storage"), "field can not be less than status.capacity");
}

static void check_attributes_update(struct field_errors *errors, const json_t *spec, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    if (!strcmp(text_at(spec, ATTRIBUTES_CLASS), json_str_or_empty(old, "spec", ATTRIBUTES_CLASS)))
        return;
    check_attributes_class(errors, at, spec);
    if (*text_at(spec, ATTRIBUTES_CLASS) || !json_at(old, "status", "currentVolumeAttributesClassName"))
        return;
    mem_auto char *detail =
        mem_printf("update to %s is forbidden when status.currentVolumeAttributesClassName is not nil",
                   json_object_get(spec, ATTRIBUTES_CLASS) ? "empty string" : "nil");
    error_forbidden(errors, AT(at, ATTRIBUTES_CLASS), detail);
}

static void check_update(struct field_errors *errors, const json_t *claim, const json_t *old)
{
    json_auto_t *now = fixed_part(claim, old), *before = fixed_part(old, old);
    const struct where *annotations = AT(AT(NULL, "metadata"), "annotations");
    if (is_rebound(claim, old)) {
        json_object_del(now, "volumeName");
        json_object_del(before, "volumeName");
        json_object_del(now, "storageClassName");
        json_object_del(before, "storageClassName");
    } else {
        check_immutable(errors, AT(annotations, BETA_CLASS),
                        json_at(claim, "metadata", "annotations", BETA_CLASS),
                        json_at(old, "metadata", "annotations", BETA_CLASS), "field is immutable");
    }
    if (!json_equal(now, before))
        error_changed(errors, AT(NULL, "spec"),
                      "spec is immutable after creation except resources.requests and "
                      "volumeAttributesClassName for bound claims",
                      now, before);
    check_smaller(errors, claim, old);
    check_attributes_update(errors, json_object_get(claim, "spec"), old);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_claim_spec(errors, AT(NULL, "spec"), json_object_get(object, "spec"));
    check_trash_annotation(errors, object, old);
    if (old)
        check_update(errors, object, old);
    else
        check_new_claim_spec(errors, AT(NULL, "spec"), json_object_get(object, "spec"));
}

/* ---- the status ---- */

/* What a claim is given is storage, or has the domain of a driver. */
static void check_given(struct field_errors *errors, const struct where *at, const char *name)
{
    bool native = !strchr(name, '/') || strstr(name, "kubernetes.io/");
    if (check_name(errors, at, name, name_check_label_key) && native && strcmp(name, "storage") != 0)
        error_not_supported(errors, at, name, (const char *[]){"storage", NULL});
}

/* A map of the status, where an update changes it; else NULL. */
static json_t *changed_map(const json_t *claim, const json_t *old, const char *name)
{
    json_t *map = json_at(claim, "status", name);
    return json_equal(map, json_at(old, "status", name)) ? NULL : map;
}

static void check_not_below_zero(struct field_errors *errors, const struct where *at, const json_t *amount)
{
    if (*json_or_empty_(amount) == '-')
        error_invalid(errors, at, amount, "must be a valid resource quantity");
}

static void validate_status(struct field_errors *errors, const json_t *claim, const json_t *old)
{
    static const char *const steps[] = {"ControllerResizeInProgress", "ControllerResizeInfeasible",
                                        "NodeResizeInProgress",       "NodeResizeInfeasible",
                                        "NodeResizePending",          NULL};
    const struct where *at = AT(NULL, "status");
    json_t *capacity = changed_map(claim, old, "capacity"), *value;
    json_t *statuses = changed_map(claim, old, "allocatedResourceStatuses");
    json_t *allocated = changed_map(claim, old, "allocatedResources");
    const char *name;
    json_object_foreach(capacity, name, value)
        check_not_below_zero(errors, AT_KEY(AT(at, "capacity"), name), value);
    json_object_foreach(statuses, name, value)
    {
        check_given(errors, AT(at, "allocatedResourceStatuses"), name);
        if (!is_one_of(json_or_empty_(value), steps))
            error_not_supported(errors, AT(at, "allocatedResourceStatuses"), json_or_empty_(value), steps);
    }
    json_object_foreach(allocated, name, value)
    {
        check_given(errors, AT(at, "allocatedResources"), name);
        check_not_below_zero(errors, AT_KEY(AT(at, "allocatedResources"), name), value);
    }
}

/* ---- what is written ---- */

static void warn(json_t *out, const json_t *claim, const json_t *old)
{
    (void)old;
    warn_of_claim_spec(out, AT(NULL, "spec"), json_object_get(claim, "spec"));
}

/* A manifest that names one of the two is put in the place of a claim that has both. */
static void update(json_t *object, const json_t *live)
{
    if (!json_at(live, "spec", "dataSource"))
        drop_unknown_source(json_object_get(object, "spec"));
    else if (json_at(live, "spec", "dataSourceRef"))
        mirror_data_source(json_object_get(object, "spec"));
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    drop_unknown_source(json_object_get(object, "spec"));
    mirror_data_source(json_object_get(object, "spec"));
    json_object_set_new(object, "status", json_pack("{ss}", "phase", "Pending"));
}

/* ---- columns ---- */

static bool has_volume(const struct table__call *call)
{
    return *json_str_or_empty(call->object, "spec", "volumeName");
}

static json_t *cell_capacity(const struct table__call *call)
{
    const char *size = json_str(call->object, "status", "capacity", "storage");
    return json_string(!has_volume(call) ? "" : size ? size : "0");
}

static json_t *cell_modes(const struct table__call *call)
{
    return table__access_modes(has_volume(call) ? json_at(call->object, "status", "accessModes") : NULL);
}

static const struct table__function cells[] = {
    {"claim_access_modes", cell_modes},
    {"claim_capacity", cell_capacity},
    {"claim_class", table__storage_class},
    {"volume_attributes_class", table__attributes_class},
    {"volume_mode", table__volume_mode},
    {"volume_phase", table__storage_phase},
    {NULL, NULL},
};

KIND_RULES(core_persistent_volume_claim) = {
    .name = name_check_dns_subdomain,
    .defaults = default_storage_phase,
    .create = create,
    .update = update,
    .validate = validate,
    .status = validate_status,
    .warn = warn,
    .enumerates = true,
    .cells = cells,
    .offers = volume_claim_offers,
    .grows_in_quota = true,
};
