/* ResourceSlices: the devices that a driver offers. */
#include "kind/validate/validate_devices.h"

#include "cel/device.h"

enum { SLICE_DEVICES_MAX = 128, VALUE_MAX = 64 };

#define ONE_PLACE "exactly one of `nodeName`, `nodeSelector`, `allNodes` is required"

static void check_attribute(struct field_errors *errors, const struct where *at, const json_t *attribute)
{
    const char *version = json_str(attribute, "version");
    if (json_object_size(attribute) != 1)
        error_invalid(errors, at, attribute, "exactly one value must be specified");
    if (json_string_length(json_at(attribute, "string")) > VALUE_MAX)
        error_too_long(errors, AT(at, "string"), VALUE_MAX);
    if (json_string_length(json_at(attribute, "version")) > VALUE_MAX)
        error_too_long(errors, AT(at, "version"), VALUE_MAX);
    else if (version && !cel_is_version(version))
        error_invalid_text(errors, AT(at, "version"), version,
                           "must be a string compatible with semver.org spec 2.0.0");
}

static void check_device(struct field_errors *errors, const struct where *at, const json_t *device,
                         const json_t *claim)
{
    json_t *attributes = json_at(device, "attributes"), *capacity = json_at(device, "capacity"), *value;
    size_t count = json_object_size(attributes) + json_object_size(capacity);
    const char *name;
    (void)claim;
    check_name(errors, AT(at, "name"), text_at(device, "name"), name_check_dns_label);
    check_device_list(errors, at, device, &device_taints, NULL);
    check_device_list(errors, at, device, &device_consumptions, NULL);
    check_binding_conditions(errors, at, device);
    if (count > DEVICES_LIST_MAX) {
        error_invalid_int(errors, at, (int64_t)count,
                          "the total number of attributes and capacities must not exceed 32");
        return;
    }
    json_object_foreach(attributes, name, value)
    {
        check_attribute_name(errors, AT_KEY(AT(at, "attributes"), name), name);
        check_attribute(errors, AT_KEY(AT(at, "attributes"), name), value);
    }
    json_object_foreach(capacity, name, value)
    {
        check_attribute_name(errors, AT_KEY(AT(at, "capacity"), name), name);
        check_request_policy(errors, AT_KEY(AT(at, "capacity"), name), value,
                             json_bool_at(device, "allowMultipleAllocations"));
    }
}

static void check_pool(struct field_errors *errors, const struct where *at, const json_t *pool)
{
    check_pool_name(errors, AT(at, "name"), text_at(pool, "name"));
    if (int_at(pool, "resourceSliceCount") <= 0)
        error_invalid_int(errors, AT(at, "resourceSliceCount"), int_at(pool, "resourceSliceCount"),
                          "must be greater than zero");
    check_not_negative(errors, AT(at, "generation"), json_at(pool, "generation"));
}

/* Of a slice, or of one of its devices. */
static void check_place(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *name = json_at(spec, "nodeName"), *selector = json_at(spec, "nodeSelector");
    const json_t *all = json_at(spec, "allNodes"), *terms = json_at(selector, "nodeSelectorTerms");
    int given = !!name + !!selector + json_is_true(all) + json_bool_at(spec, "perDeviceNodeSelection");
    if (name)
        check_name(errors, AT(at, "nodeName"), json_or_empty_(name), name_check_dns_subdomain);
    if (selector)
        check_node_selector(errors, AT(at, "nodeSelector"), selector);
    if (json_array_size(terms) > 1)
        error_invalid(errors, AT(AT(at, "nodeSelector"), "nodeSelectorTerms"), terms,
                      "must have exactly one node selector term");
    if (json_is_false(all))
        error_invalid(errors, AT(at, "allNodes"), all, "must be either unset or set to true");
    if (!given)
        error_required(errors, at, ONE_PLACE);
    else if (given > 1)
        error_invalid(errors, at, json_null(), ONE_PLACE ", but multiple fields are set");
}

static void check_device_places(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    size_t i;
    json_t *device;
    json_array_foreach(json_at(spec, "devices"), i, device)
    {
        if (json_bool_at(spec, "perDeviceNodeSelection"))
            check_place(errors, AT_INDEX(at, i), device);
        else if (json_at(device, "nodeName") || json_at(device, "nodeSelector") ||
                 json_at(device, "allNodes"))
            error_forbidden(
                errors, AT_INDEX(at, i),
                "`nodeName`, `nodeSelector` and `allNodes` can only be set with `perDeviceNodeSelection`");
    }
}

static void validate(struct field_errors *errors, const json_t *slice, const json_t *old)
{
    static const char per_device[] = "perDeviceNodeSelection";
    if (json_is_false(json_at(slice, "spec", per_device)) && !json_is_false(json_at(old, "spec", per_device)))
        error_invalid(errors, AT(AT(NULL, "spec"), per_device), json_false(),
                      "must be either unset or set to true");
    static const struct device_list devices = {"devices", SLICE_DEVICES_MAX, "name", check_device};
    const json_t *spec = json_at(slice, "spec");
    const struct where *at = AT(NULL, "spec");
    (void)old;
    check_driver_name(errors, AT(at, "driver"), text_at(spec, "driver"));
    check_pool(errors, AT(at, "pool"), json_at(spec, "pool"));
    check_place(errors, at, spec);
    check_device_places(errors, AT(at, "devices"), spec);
    check_device_list(errors, at, spec, &device_counter_sets, NULL);
    check_device_list(errors, at, spec, &devices, NULL);
}

KIND_RULES(resource_slice) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
