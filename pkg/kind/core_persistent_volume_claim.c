/* PersistentVolumeClaims. */
#include "kind/validate_storage.h"

#include "codec/json.h"
#include "kind/claim.h"
#include "object/quantity.h"
#include "object/storage.h"

#include <string.h>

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
    json_object_del(spec, "volumeAttributesClassName");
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

static void check_update(struct field_errors *errors, const json_t *claim, const json_t *old)
{
    json_auto_t *now = fixed_part(claim, old), *before = fixed_part(old, old);
    const struct where *annotations = AT(AT(NULL, "metadata"), "annotations");
    check_immutable(errors, AT(annotations, BETA_CLASS),
                    json_at(claim, "metadata", "annotations", BETA_CLASS),
                    json_at(old, "metadata", "annotations", BETA_CLASS), "field is immutable");
    if (!json_equal(now, before))
        error_changed(errors, AT(NULL, "spec"),
                      "spec is immutable after creation except resources.requests and "
                      "volumeAttributesClassName for bound claims",
                      now, before);
    check_smaller(errors, claim, old);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_claim_spec(errors, AT(NULL, "spec"), json_object_get(object, "spec"));
    if (old)
        check_update(errors, object, old);
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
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
    .create = create,
    .validate = validate,
    .enumerates = true,
    .cells = cells,
    .offers = volume_claim_offers,
    .grows_in_quota = true,
};
