/* DeviceTaintRules. Admission dates their taint. */
#include "kind/validate/validate_conditions.h"
#include "kind/validate/validate_devices.h"

#define CONDITIONS_MAX 8

static void validate(struct field_errors *errors, const json_t *rule, const json_t *old)
{
    (void)old;
    const struct where *spec = AT(NULL, "spec"), *at = AT(spec, "deviceSelector");
    const json_t *selector = json_at(rule, "spec", "deviceSelector");
    if (json_at(selector, "driver"))
        check_driver_name(errors, AT(at, "driver"), text_at(selector, "driver"));
    if (json_at(selector, "pool"))
        check_pool_name(errors, AT(at, "pool"), text_at(selector, "pool"));
    if (json_at(selector, "device"))
        check_name(errors, AT(at, "device"), text_at(selector, "device"), name_check_dns_label);
    device_taints.check(errors, AT(spec, "taint"), json_at(rule, "spec", "taint"), NULL);
}

static void validate_status(struct field_errors *errors, const json_t *rule, const json_t *old)
{
    size_t count = json_array_size(json_at(rule, "status", "conditions"));
    if (count > CONDITIONS_MAX)
        error_too_many(errors, AT(AT(NULL, "status"), "conditions"), count, CONDITIONS_MAX);
    check_status_conditions(errors, rule, old);
}

KIND_RULES(resource_taint_rule) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .status = validate_status,
};
