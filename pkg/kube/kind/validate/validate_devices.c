/* See validate_devices.h. */
#include "kind/validate/validate_devices.h"

#include "base/mem.h"
#include "cel/device.h"

#include <string.h>

enum {
    TEXT_MAX = 10 * 1024,
    POOL_NAME_MAX = 253,
    IDENTIFIER_MAX = 32,
    TAINTS_MAX = 16,
    BINDING_CONDITIONS_MAX = 4
};

void check_device_list(struct field_errors *errors, const struct where *at, const json_t *parent,
                       const struct device_list *list, const json_t *claim)
{
    const json_t *items = json_at(parent, list->member), *item;
    json_auto_t *seen = json_object();
    size_t i;
    at = AT(at, list->member);
    if (json_array_size(items) > (size_t)list->max) {
        error_too_many(errors, at, json_array_size(items), list->max);
        return;
    }
    json_array_foreach(items, i, item)
    {
        const char *key = list->key ? text_at(item, list->key) : json_string_value(item);
        list->check(errors, AT_INDEX(at, i), item, claim);
        if (key && pair_occurs(seen, key, ""))
            error_duplicate_text(errors, AT_INDEX(at, i), key);
    }
}

static void check_expression(struct field_errors *errors, const struct where *at, const json_t *expression)
{
    struct err err;
    if (json_string_length(expression) > TEXT_MAX) {
        error_too_long(errors, at, TEXT_MAX);
        return;
    }
    struct cel_unit *unit = cel_unit_new();
    const struct cel_selector *selector = cel_selector_compile(unit, expression, &err);
    if (!selector)
        error_invalid_text(errors, at, json_or_empty_(expression), err.message);
    else if (selector->program->estimate > CEL_COST_MAX)
        error_forbidden(errors, at, "too complex, exceeds cost limit");
    cel_unit_free(unit);
}

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *selector,
                           const json_t *claim)
{
    (void)claim;
    if (json_at(selector, "cel"))
        check_expression(errors, AT(AT(at, "cel"), "expression"), json_at(selector, "cel", "expression"));
    else
        error_required(errors, AT(at, "cel"), "");
}

static bool names_request(const char *name, const json_t *request)
{
    if (!dra_request_within(name, text_at(request, "name")))
        return false;
    const char *rest = name + strlen(text_at(request, "name"));
    const json_t *alternatives = json_at(request, "firstAvailable");
    for (size_t i = 0; *rest && i < json_array_size(alternatives) && i < DEVICES_LIST_MAX; i++)
        if (!strcmp(rest + 1, text_at(json_array_get(alternatives, i), "name")))
            return true;
    return !*rest;
}

static void check_request_name(struct field_errors *errors, const struct where *at, const json_t *name,
                               const json_t *claim)
{
    const json_t *requests = json_at(claim, "requests");
    for (size_t i = 0; i < json_array_size(requests) && i < DEVICES_LIST_MAX; i++)
        if (names_request(json_or_empty_(name), json_array_get(requests, i)))
            return;
    error_invalid_text(errors, at, json_or_empty_(name),
                       "must be the name of a request in the claim or the name of a request and a subrequest "
                       "separated by '/'");
}

void check_driver_data(struct field_errors *errors, const struct where *at, const json_t *data)
{
    if (!data || json_is_null(data))
        error_required(errors, at, "");
    else if (!json_is_object(data))
        error_invalid_text(errors, at, "<value omitted>", "must be a valid JSON object");
    else if (json_dumpb(data, NULL, 0, JSON_COMPACT) > TEXT_MAX)
        error_too_long(errors, at, TEXT_MAX);
}

static void check_config(struct field_errors *errors, const struct where *at, const json_t *config,
                         const json_t *claim)
{
    const json_t *opaque = json_at(config, "opaque");
    check_device_list(errors, at, config, &device_request_names, claim);
    at = AT(at, "opaque");
    if (!opaque) {
        error_required(errors, at, "");
        return;
    }
    check_driver_name(errors, AT(at, "driver"), text_at(opaque, "driver"));
    check_driver_data(errors, AT(at, "parameters"), json_at(opaque, "parameters"));
}

const struct device_list device_selectors = {"selectors", DEVICES_LIST_MAX, NULL, check_selector};
const struct device_list device_configs = {"config", DEVICES_LIST_MAX, NULL, check_config};
const struct device_list device_request_names = {"requests", DEVICES_LIST_MAX, NULL, check_request_name};

void check_pool_name(struct field_errors *errors, const struct where *at, const char *name)
{
    mem_auto char *parts = mem_strdup(name);
    if (!*name)
        error_required(errors, at, "");
    else if (strlen(name) > POOL_NAME_MAX)
        error_too_long(errors, at, POOL_NAME_MAX);
    else
        for (char *rest = parts; rest;)
            check_name(errors, at, strsep(&rest, "/"), name_check_dns_subdomain);
}

void check_attribute_name(struct field_errors *errors, const struct where *at, const char *name)
{
    const char *slash = strchr(name, '/'), *identifier = slash ? slash + 1 : name;
    mem_auto char *domain = slash ? mem_strndup(name, slash - name) : NULL;
    if (domain)
        check_driver_name(errors, at, domain);
    if (strlen(identifier) > IDENTIFIER_MAX)
        error_too_long(errors, at, IDENTIFIER_MAX);
    check_required_name(errors, at, identifier, name_check_c_identifier);
}

static void check_taint(struct field_errors *errors, const struct where *at, const json_t *taint,
                        const json_t *claim)
{
    (void)claim;
    check_required_name(errors, AT(at, "key"), text_at(taint, "key"), name_check_label_key);
    check_name(errors, AT(at, "value"), text_at(taint, "value"), name_check_label_value);
    if (!*text_at(taint, "effect"))
        error_required(errors, AT(at, "effect"), "");
}

const struct device_list device_taints = {"taints", TAINTS_MAX, NULL, check_taint};

static void check_condition_type(struct field_errors *errors, const struct where *at, const json_t *type,
                                 const json_t *claim)
{
    (void)claim;
    check_name(errors, at, json_or_empty_(type), name_check_label_key);
}

void check_binding_conditions(struct field_errors *errors, const struct where *at, const json_t *parent)
{
    static const struct device_list lists[] = {
        {"bindingConditions", BINDING_CONDITIONS_MAX, NULL, check_condition_type},
        {"bindingFailureConditions", BINDING_CONDITIONS_MAX, NULL, check_condition_type}};
    for (size_t i = 0; i < 2; i++) {
        check_device_list(errors, at, parent, &lists[i], NULL);
        if (!json_array_size(json_at(parent, lists[i].member)) &&
            json_array_size(json_at(parent, lists[!i].member)))
            error_required(errors, AT(at, lists[i].member),
                           "bindingConditions and bindingFailureConditions must be set together");
    }
}
