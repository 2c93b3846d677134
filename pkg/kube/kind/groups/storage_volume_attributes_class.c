/* VolumeAttributesClasses. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *class, const json_t *old)
{
    static const char *const fixed[] = {"driverName", "parameters", NULL};
    const json_t *parameters = json_object_get(class, "parameters");
    if (old)
        check_class_unchanged(errors, class, old, fixed);
    check_provisioner(errors, AT(NULL, "driverName"), text_at(class, "driverName"));
    check_parameters(errors, AT(NULL, "parameters"), parameters);
    if (!json_object_size(parameters))
        error_required(errors, AT(NULL, "parameters"), "must contain at least one key/value pair");
}

KIND_RULES(storage_volume_attributes_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
