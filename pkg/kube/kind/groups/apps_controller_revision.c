/* ControllerRevisions. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *data = json_object_get(object, "data");
    const struct where *at = AT(NULL, "data");
    check_not_negative(errors, AT(NULL, "revision"), json_object_get(object, "revision"));
    if (old)
        check_immutable(errors, at, data, json_object_get(old, "data"), "field is immutable");
    else if (!data || json_is_null(data))
        error_required(errors, at, "data is mandatory");
    else if (!json_is_object(data))
        error_required(errors, at, "data must be a valid JSON object");
}

KIND_RULES(apps_controller_revision) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
