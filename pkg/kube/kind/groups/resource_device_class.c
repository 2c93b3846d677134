/* DeviceClasses. */
#include "kind/validate/validate_devices.h"

static void validate(struct field_errors *errors, const json_t *class, const json_t *old)
{
    check_device_list(errors, AT(NULL, "spec"), json_at(class, "spec"), &device_selectors, NULL);
    check_device_list(errors, AT(NULL, "spec"), json_at(class, "spec"), &device_configs, NULL);
    static const char key[] = "extendedResourceName";
    const char *name = json_str(class, "spec", key);
    if (!name || json_equal(json_at(class, "spec", key), json_at(old, "spec", key)))
        return;
    if (!strchr(name, '/') || strstr(name, "kubernetes.io/") ||
        !name_check_label_key(&(struct name_faults){0}, name))
        error_invalid_text(errors, AT(AT(NULL, "spec"), key), name, "must be a valid extended resource name");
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
