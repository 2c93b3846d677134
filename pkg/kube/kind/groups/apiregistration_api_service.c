/* APIServices. */
#include "kind/groups/api_service.h"
#include "kind/table/table_internal.h"
#include "kind/validate/validate_webhook.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/registry.h"

bool api_service_may_take_over(const char *group)
{
    return !strcmp(group, "metrics.k8s.io");
}

bool api_service_stays_local(const char *group, const char *version)
{
    for (size_t i = 0; *group && i < registry_count(); i++)
        if (!strcmp(registry_at(i)->group, group) && !strcmp(registry_at(i)->version, version))
            return !api_service_may_take_over(group);
    return !*group;
}

json_t *api_service_local(void)
{
    return json_pack("{ss ss ss}", "status", "True", "reason", "Local", "message",
                     "Local APIServices are always available");
}

static json_t *available(const json_t *service)
{
    return condition_find(json_at(service, "status"), "Available");
}

bool api_service_set_available(json_t *service, json_t *condition, int64_t now_us)
{
    json_t *own = available(service);
    bool same_status = !strcmp(text_at(own, "status"), text_at(condition, "status"));
    if (same_status && !strcmp(text_at(own, "reason"), text_at(condition, "reason")))
        return false;
    const struct condition wanted = {"Available", !strcmp(text_at(condition, "status"), "True"),
                                     json_str(condition, "reason"), json_str(condition, "message")};
    condition_update(json_object_ensure(service, "status"), &wanted, now_us);
    return true;
}

static void create(json_t *service, int64_t now_us)
{
    json_auto_t *local = api_service_local();
    if (!json_at(service, "spec", "service"))
        api_service_set_available(service, local, now_us);
}

static void check_priority(struct field_errors *errors, const struct where *at, const json_t *spec, int max)
{
    int64_t value = int_at(spec, at->name);
    mem_auto char *detail = mem_printf("must be positive and less than %d", max);
    if (value <= 0 || value > max)
        error_invalid_int(errors, at, value, detail);
}

static void check_server(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *service = json_object_get(spec, "service");
    bool has_ca = *text_at(spec, "caBundle");
    if (service)
        check_service_reference(errors, AT(at, "service"), service);
    if (service && api_service_stays_local(text_at(spec, "group"), text_at(spec, "version")))
        error_forbidden(errors, AT(at, "service"),
                        "a built-in group version can't be served by another server");
    if (!service && has_ca)
        error_forbidden(errors, AT(at, "caBundle"), "local APIs may not have a caBundle");
    if (json_bool_at(spec, "insecureSkipTLSVerify") && (!service || has_ca))
        error_invalid(errors, AT(at, "insecureSkipTLSVerify"), json_true(),
                      service ? "may not be true if caBundle is present"
                              : "local APIs may not have insecureSkipTLSVerify");
}

static void validate(struct field_errors *errors, const json_t *service, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(service, "spec");
    const char *group = text_at(spec, "group"), *version = text_at(spec, "version");
    const char *name = json_str_or_empty(service, "metadata", "name");
    mem_auto char *wanted = mem_printf("%s.%s", version, group);
    (void)old;
    if (strcmp(name, wanted) != 0) {
        mem_auto char *detail = mem_printf("must be `spec.version+\".\"+spec.group`: \"%s\"", wanted);
        error_invalid_text(errors, AT(AT(NULL, "metadata"), "name"), name, detail);
    }
    if (*group)
        check_name(errors, AT(at, "group"), group, name_check_dns_subdomain);
    else if (strcmp(version, "v1") != 0)
        error_required(errors, AT(at, "group"), "only v1 may have an empty group");
    check_name(errors, AT(at, "version"), version, name_check_dns1035_label);
    check_priority(errors, AT(at, "groupPriorityMinimum"), spec, 20000);
    check_priority(errors, AT(at, "versionPriority"), spec, 1000);
    check_server(errors, at, spec);
}

static void check_status(struct field_errors *errors, const json_t *service, const json_t *old)
{
    static const char *const values[] = {"True", "False", "Unknown", NULL};
    const struct where *at = AT(AT(NULL, "status"), "conditions");
    const json_t *conditions = json_at(service, "status", "conditions");
    (void)old;
    for (size_t i = 0; i < json_array_size(conditions); i++)
        check_enum(errors, AT(AT_INDEX(at, i), "status"), text_at(json_array_get(conditions, i), "status"),
                   values);
}

/* served_by() */
static json_t *cell_service(const struct table__call *call)
{
    const json_t *service = json_at(call->object, "spec", "service");
    return service ? json_sprintf("%s/%s", text_at(service, "namespace"), text_at(service, "name"))
                   : json_string("Local");
}

/* availability(): with the reason, unless it is there. */
static json_t *cell_available(const struct table__call *call)
{
    const json_t *condition = available(call->object);
    const char *status = condition ? text_at(condition, "status") : "Unknown",
               *reason = text_at(condition, "reason");
    return *reason && strcmp(status, "True") != 0 ? json_sprintf("%s (%s)", status, reason)
                                                  : json_string(status);
}

static const struct table__function cells[] = {
    {"served_by", cell_service}, {"availability", cell_available}, {NULL, NULL}};

KIND_RULES(apiregistration_api_service) = {
    .name = name_check_path_segment,
    .create = create,
    .validate = validate,
    .status = check_status,
    .cells = cells,
};
