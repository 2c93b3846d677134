/* StorageVersionMigrations. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_conditions.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(AT(NULL, "spec"), "resource");
    const json_t *resource = json_at(object, "spec", "resource");
    check_required_name(errors, AT(at, "resource"), text_at(resource, "resource"), name_check_dns1035_label);
    if (*text_at(resource, "group"))
        check_name(errors, AT(at, "group"), text_at(resource, "group"), name_check_dns_subdomain);
}

static bool has_condition(const json_t *object, const char *type)
{
    return !strcmp(text_at(table__condition(object, type), "status"), "True");
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "status");
    const json_t *version = json_at(object, "status", "resourceVersion");
    const char *digits = json_or_empty_(version);
    check_status_conditions(errors, object, old);
    if (digits[strspn(digits, "0123456789")])
        error_invalid(errors, AT(at, "resourceVersion"), version, "must be a number");
    if (*json_str_or_empty(old, "status", "resourceVersion"))
        check_immutable(errors, AT(at, "resourceVersion"), version, json_at(old, "status", "resourceVersion"),
                        "field is immutable");
    if (has_condition(object, "Succeeded") && has_condition(object, "Failed"))
        error_forbidden(errors, AT(at, "conditions"), "Succeeded and Failed cannot both be true");
    else if (has_condition(old, "Succeeded") > has_condition(object, "Succeeded") ||
             has_condition(old, "Failed") > has_condition(object, "Failed"))
        error_forbidden(errors, AT(at, "conditions"), "Succeeded and Failed stay true once they are");
}

static json_t *cell_resource(const struct table__call *call)
{
    const char *group = text_at(call->values[0], "group");
    return json_sprintf("%s%s%s", text_at(call->values[0], "resource"), *group ? "." : "", group);
}

static json_t *cell_progress(const struct table__call *call)
{
    static const char *const types[] = {"Succeeded", "Failed", "Running"};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
        if (has_condition(call->object, types[i]))
            return json_string(types[i]);
    return json_string("Unknown");
}

static const struct table__function cells[] = {
    {"group_resource", cell_resource}, {"progress", cell_progress}, {0}};

KIND_RULES(storagemigration) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .status = validate_status,
    .cells = cells,
};
