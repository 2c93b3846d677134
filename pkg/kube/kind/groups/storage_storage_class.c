/* StorageClasses. */
#include "kind/validate/validate_storage.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"

#include <ctype.h>
#include <string.h>

#define DRIVER_NAME_MAX 63
#define PARAMETERS_MAX 512
#define PARAMETERS_SIZE_MAX (256 * 1024)

static void check_in_any_case(struct field_errors *errors, const struct where *at, const char *name,
                              name_check *check)
{
    if (!*name) {
        error_required(errors, at, "");
        return;
    }
    mem_auto char *lower = mem_strdup(name);
    for (char *p = lower; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    struct name_faults faults = {0};
    if (!check(&faults, lower))
        for (size_t i = 0; i < faults.count; i++)
            error_invalid_text(errors, at, name, faults.texts[i]);
}

void check_provisioner(struct field_errors *errors, const struct where *at, const char *provisioner)
{
    check_in_any_case(errors, at, provisioner, name_check_label_key);
}

void check_driver_name(struct field_errors *errors, const struct where *at, const char *name)
{
    if (strlen(name) > DRIVER_NAME_MAX)
        error_too_long(errors, at, DRIVER_NAME_MAX);
    check_in_any_case(errors, at, name, name_check_dns_subdomain);
}

void check_parameters(struct field_errors *errors, const struct where *at, const json_t *parameters)
{
    size_t size = 0;
    const char *key;
    json_t *value;
    if (json_object_size(parameters) > PARAMETERS_MAX) {
        error_too_long(errors, at, PARAMETERS_MAX);
        return;
    }
    json_object_foreach((json_t *)parameters, key, value)
    {
        if (!*key)
            error_invalid_text(errors, at, key, "field can not be empty.");
        size += strlen(key) + json_string_length(value);
    }
    if (size > PARAMETERS_SIZE_MAX)
        error_too_long(errors, at, PARAMETERS_SIZE_MAX);
}

static void check_topology_values(struct field_errors *errors, const struct where *at, const json_t *values)
{
    json_auto_t *seen = json_object();
    size_t i;
    json_t *value;
    if (!json_array_size(values))
        error_required(errors, at, "");
    json_array_foreach(values, i, value)
    {
        if (pair_occurs(seen, json_or_empty_(value), ""))
            error_duplicate(errors, AT_INDEX(at, i), value);
    }
}

static void check_topology_term(struct field_errors *errors, const struct where *at, const json_t *term)
{
    const struct where *list = AT(at, "matchLabelExpressions");
    json_auto_t *keys = json_object();
    size_t i;
    json_t *expression;
    json_array_foreach(json_object_get(term, "matchLabelExpressions"), i, expression)
    {
        const struct where *here = AT_INDEX(list, i);
        const char *key = text_at(expression, "key");
        check_topology_values(errors, AT(here, "values"), json_object_get(expression, "values"));
        check_name(errors, AT(here, "key"), key, name_check_label_key);
        if (pair_occurs(keys, key, ""))
            error_duplicate_text(errors, AT(here, "key"), key);
    }
}

void check_class_unchanged(struct field_errors *errors, const json_t *class, const json_t *old,
                           const char *const *names)
{
    for (size_t i = 0; names[i]; i++) {
        const json_t *now = json_object_get(class, names[i]), *before = json_object_get(old, names[i]);
        if (now == before || (now && before && json_equal(now, before)) ||
            (!json_object_size(now) && !json_object_size(before) && !json_is_string(now)))
            continue;
        mem_auto char *detail = mem_printf("updates to %s are forbidden.", names[i]);
        error_forbidden(errors, AT(NULL, names[i]), detail);
    }
}

static void check_unchanged(struct field_errors *errors, const json_t *class, const json_t *old)
{
    static const char *const names[] = {"parameters", "provisioner", "reclaimPolicy", NULL};
    check_class_unchanged(errors, class, old, names);
    check_immutable(errors, AT(NULL, "volumeBindingMode"), json_object_get(class, "volumeBindingMode"),
                    json_object_get(old, "volumeBindingMode"), "field is immutable");
}

static void validate(struct field_errors *errors, const json_t *class, const json_t *old)
{
    static const char *const policies[] = {"Delete", "Retain", NULL};
    static const char *const modes[] = {"Immediate", "WaitForFirstConsumer", NULL};
    if (old)
        check_unchanged(errors, class, old);
    check_trash_annotation(errors, class, old);
    check_provisioner(errors, AT(NULL, "provisioner"), text_at(class, "provisioner"));
    check_parameters(errors, AT(NULL, "parameters"), json_object_get(class, "parameters"));
    check_enum(errors, AT(NULL, "reclaimPolicy"), text_at(class, "reclaimPolicy"), policies);
    check_enum(errors, AT(NULL, "volumeBindingMode"), text_at(class, "volumeBindingMode"), modes);
    const struct where *terms = AT(NULL, "allowedTopologies");
    size_t i;
    json_t *term;
    json_array_foreach(json_object_get(class, "allowedTopologies"), i, term)
        check_topology_term(errors, AT_INDEX(terms, i), term);
}

/* class_name(): also says which one is for claims that name none. */
static json_t *cell_name(const struct table__call *call)
{
    return json_sprintf("%s%s", json_str_or_empty(call->object, "metadata", "name"),
                        storage_is_default(call->object) ? " (default)" : "");
}

static const struct table__function cells[] = {{"class_name", cell_name}, {NULL, NULL}};

KIND_RULES(storage_storage_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .enumerates = true,
    .cells = cells,
};
