/* ResourceClaims and their templates: the spec, with its device requests. */
#include "kind/validate/validate_devices.h"

#include "kind/table/table_internal.h"

#include <string.h>

#define ALTERNATIVES_MAX 8
#define TOLERATIONS_MAX 16
#define ONE_WAY "exactly one of `exactly` or `firstAvailable` is required"

static void default_claim(json_t *claim)
{
    size_t i, j;
    json_t *request, *wish;
    json_array_foreach(json_at(claim, "spec", "devices", "requests"), i, request)
    {
        json_auto_t *alternatives = dra_alternatives(request);
        json_array_foreach(alternatives, j, wish)
        {
            default_text(wish, "allocationMode", "ExactCount");
            if (!strcmp(text_at(wish, "allocationMode"), "ExactCount") && !int_at(wish, "count"))
                json_set_int(wish, "count", 1);
        }
    }
}

static void default_template(json_t *template)
{
    default_claim(json_at(template, "spec"));
}

static void check_toleration(struct field_errors *errors, const struct where *at, const json_t *toleration,
                             const json_t *claim)
{
    (void)claim;
    const char *value = text_at(toleration, "value");
    if (*text_at(toleration, "key"))
        check_name(errors, AT(at, "key"), text_at(toleration, "key"), name_check_label_key);
    if (*value && !strcmp(text_at(toleration, "operator"), "Exists"))
        error_invalid_text(errors, AT(at, "value"), value, "must be empty for operator `Exists`");
    else
        check_name(errors, AT(at, "value"), value, name_check_label_value);
}

static void check_wish(struct field_errors *errors, const struct where *at, const json_t *wish)
{
    static const struct device_list tolerations = {"tolerations", TOLERATIONS_MAX, NULL, check_toleration};
    int64_t count = int_at(wish, "count");
    check_required_name(errors, AT(at, "deviceClassName"), text_at(wish, "deviceClassName"),
                        name_check_dns_subdomain);
    check_device_list(errors, at, wish, &device_selectors, NULL);
    check_device_list(errors, at, wish, &tolerations, NULL);
    check_capacity_amounts(errors, AT(AT(at, "capacity"), "requests"), json_at(wish, "capacity", "requests"));
    if (count && !strcmp(text_at(wish, "allocationMode"), "All"))
        error_invalid_int(errors, AT(at, "count"), count,
                          "must not be specified when allocationMode is 'All'");
    else if (count < 0)
        error_invalid_int(errors, AT(at, "count"), count, "must be greater than zero");
}

static void check_alternative(struct field_errors *errors, const struct where *at, const json_t *wish,
                              const json_t *claim)
{
    (void)claim;
    check_name(errors, AT(at, "name"), text_at(wish, "name"), name_check_dns_label);
    check_wish(errors, at, wish);
}

static void check_request(struct field_errors *errors, const struct where *at, const json_t *request,
                          const json_t *claim)
{
    static const struct device_list alternatives = {"firstAvailable", ALTERNATIVES_MAX, "name",
                                                    check_alternative};
    const json_t *exactly = json_at(request, "exactly");
    bool several = json_array_size(json_at(request, "firstAvailable"));
    check_name(errors, AT(at, "name"), text_at(request, "name"), name_check_dns_label);
    if (exactly && several)
        error_invalid(errors, at, json_null(), ONE_WAY ", but multiple fields are set");
    else if (exactly)
        check_wish(errors, AT(at, "exactly"), exactly);
    else if (several)
        check_device_list(errors, at, request, &alternatives, claim);
    else
        error_required(errors, at, ONE_WAY);
}

static void check_constraint(struct field_errors *errors, const struct where *at, const json_t *constraint,
                             const json_t *claim)
{
    bool distinct = json_at(constraint, "distinctAttribute");
    const char *member = distinct ? "distinctAttribute" : "matchAttribute",
               *name = text_at(constraint, member);
    check_device_list(errors, at, constraint, &device_request_names, claim);
    if (distinct && json_at(constraint, "matchAttribute"))
        error_forbidden(errors, at, "only one of `matchAttribute` and `distinctAttribute` may be set");
    check_attribute_name(errors, AT(at, member), name);
    if (*name && !strchr(name, '/'))
        error_invalid_text(errors, AT(at, member), name,
                           "a fully qualified name must be a domain and a name separated by a slash");
}

static void check_claim(struct field_errors *errors, const struct where *at, const json_t *claim)
{
    static const struct device_list requests = {"requests", DEVICES_LIST_MAX, "name", check_request};
    static const struct device_list constraints = {"constraints", DEVICES_LIST_MAX, NULL, check_constraint};
    const json_t *devices = json_at(claim, "spec", "devices");
    at = AT(AT(at, "spec"), "devices");
    check_device_list(errors, at, devices, &requests, devices);
    check_device_list(errors, at, devices, &constraints, devices);
    check_device_list(errors, at, devices, &device_configs, devices);
}

/* The spec of both is immutable. */
static void validate_claim(struct field_errors *errors, const json_t *claim, const json_t *old)
{
    if (!old)
        check_claim(errors, NULL, claim);
}

static void validate_template(struct field_errors *errors, const json_t *template, const json_t *old)
{
    if (old)
        return;
    const struct where *at = AT(AT(NULL, "spec"), "metadata");
    const char *name;
    json_t *value;
    check_template_metadata(errors, at, json_at(template, "spec", "metadata"));
    json_object_foreach(json_at(template, "spec", "metadata"), name, value)
    {
        if (!is_one_of(name, (const char *[]){"labels", "annotations", NULL}) && !json_is_null(value))
            error_forbidden(errors, AT(at, name), "cannot be set");
    }
    check_claim(errors, AT(NULL, "spec"), json_at(template, "spec"));
}

static json_t *state_cell(const struct table__call *call)
{
    bool deleted = json_at(call->object, "metadata", "deletionTimestamp");
    if (!json_at(call->object, "status", "allocation"))
        return json_string(deleted ? "deleted" : "pending");
    return json_sprintf("%sallocated%s", deleted ? "deleted," : "",
                        json_array_size(json_at(call->object, "status", "reservedFor")) ? ",reserved" : "");
}

static const struct table__function cells[] = {{"allocation_state", state_cell}, {0}};

KIND_RULES(resource_claim) = {
    .name = name_check_dns_subdomain,
    .defaults = default_claim,
    .validate = validate_claim,
    .status = check_resource_claim_status,
    .cells = cells,
    .has_alone = dra_held,
};

KIND_RULES(resource_claim_template) = {
    .name = name_check_dns_subdomain,
    .defaults = default_template,
    .validate = validate_template,
};
