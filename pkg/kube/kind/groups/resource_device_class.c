/* DeviceClasses. */
#include "kind/validate/validate_devices.h"

static void validate(struct field_errors *errors, const json_t *class, const json_t *old)
{
    (void)old;
    check_device_list(errors, AT(NULL, "spec"), json_at(class, "spec"), &device_selectors, NULL);
    check_device_list(errors, AT(NULL, "spec"), json_at(class, "spec"), &device_configs, NULL);
}

/* The charts of drivers set it whether it works or not, and no pod gets less than it asks for by that. */
static void warn(json_t *out, const json_t *class, const json_t *old)
{
    (void)old;
    if (json_at(class, "spec", "extendedResourceName"))
        warn_at(out, AT(AT(NULL, "spec"), "extendedResourceName"),
                "has no effect: pods request these devices with resourceClaims");
}

KIND_RULES(resource_device_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .warn = warn,
};
