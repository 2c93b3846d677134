/* See device.h. */
#include "cel/device.h"

#include "cel/compile_internal.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <string.h>

/* What the validation of slices allows. */
enum { DOMAIN_MAX = 63, NAME_LEN_MAX = 32, VALUE_MAX = 64, ENTRIES_MAX = 32 };

#define FAULT_MAX 200 /* leaves the caller room to say where */

struct device {
    struct cel_lazy lazy;
    const char *driver;
    const json_t *json;
};

static struct cel_type *sized(struct cel_unit *unit, enum cel_kind kind, uint64_t size_max)
{
    struct cel_type *type = cel_unit_alloc(unit, sizeof(*type));
    *type = cel_plain_types[kind];
    type->size_max = size_max;
    return type;
}

static const struct cel_type *by_domain(struct cel_unit *unit, const struct cel_type *item)
{
    struct cel_type *names = cel_type_new(unit, CEL_MAP, sized(unit, CEL_STRING, NAME_LEN_MAX), item);
    struct cel_type *domains = cel_type_new(unit, CEL_MAP, sized(unit, CEL_STRING, DOMAIN_MAX), names);
    names->size_max = domains->size_max = ENTRIES_MAX;
    domains->lacks_nothing = true;
    return domains;
}

const struct cel_selector *cel_selector_compile(struct cel_unit *unit, const json_t *expression,
                                                struct err *err)
{
    struct cel_type *type = cel_type_new_object(unit, "kubernetes.DRADevice", 4);
    cel_type_add_field(type, "allowMultipleAllocations", CEL_T(BOOL));
    cel_type_add_field(type, "attributes", by_domain(unit, sized(unit, CEL_DYN, VALUE_MAX)));
    cel_type_add_field(type, "capacity", by_domain(unit, CEL_T(QUANTITY)));
    cel_type_add_field(type, "driver", sized(unit, CEL_STRING, DOMAIN_MAX));
    const struct cel_env env = {
        .variables = &(struct cel_variable){"device", type}, .count = 1, .sizes = type};
    unit->for_devices = true;
    const struct cel_program *program =
        cel_compile(unit, &env, json_or_empty_(expression), json_string_length(expression), err);
    if (!program)
        return NULL;
    if (program->type->kind != CEL_BOOL && program->type->kind != CEL_DYN) {
        err_set(err, ERR_INVALID, "must evaluate to bool or the unknown type, not %s",
                cel__kind_name(program->type->kind));
        return NULL;
    }
    struct cel_selector *selector = cel_unit_alloc(unit, sizeof(*selector));
    *selector = (struct cel_selector){program, type};
    return selector;
}

/* Of an attribute or a capacity. */
static struct cel_value value_of(struct cel_run *run, const json_t *entry)
{
    if (json_str(entry, "version"))
        return cel__semver(run, cel__str(json_str_or_empty(entry, "version")), false);
    if (!json_at(entry, "value"))
        return cel_from_json(run, json_at(entry, "int") ?: json_at(entry, "bool") ?: json_at(entry, "string"), NULL);
    struct quantity_decimal *amount = cel__alloc(run, sizeof(*amount));
    const char *fault = quantity_decimal(amount, json_str_or_empty(entry, "value"));
    return fault ? cel__fault(fault) : CEL__VALUE(CEL_QUANTITY, .opaque = amount);
}

/* A name without a domain is in that of the driver. */
static struct cel_value get_field(struct cel_lazy *self, struct cel_run *run, const struct cel_field *field)
{
    const struct device *device = (const struct device *)self;
    if (field->type->kind == CEL_STRING)
        return cel__str(device->driver);
    if (field->type->kind == CEL_BOOL)
        return cel__bool(json_bool_at(device->json, field->name));
    struct cel_value domains = cel__container(run, CEL_MAP, 1);
    json_t *entries = json_at(device->json, field->name), *entry;
    const char *key;
    json_object_foreach(entries, key, entry)
    {
        const char *slash = strchr(key, '/');
        struct cel_value domain = slash ? cel__string(key, slash - key) : cel__str(device->driver);
        struct cel_value name = cel__str(slash ? slash + 1 : key);
        if (!cel__entry(run, domains, domain))
            cel__insert(run, &domains, domain, cel__container(run, CEL_MAP, 4));
        struct cel_value *names = cel__entry(run, domains, domain);
        if (!cel__entry(run, *names, name))
            cel__insert(run, names, name, value_of(run, entry));
    }
    domains.type = field->type;
    return domains;
}

int cel_selector_matches(const struct cel_selector *selector, struct cel_run *run, const char *driver,
                         const json_t *device, bool *out, struct err *err)
{
    struct device lazy = {{get_field}, driver, device};
    struct cel_value result = cel_evaluate(
        run, selector->program, &CEL__VALUE(CEL_OBJECT, .lazy = &lazy.lazy, .type = selector->device));
    int rc = 0;
    if (result.kind == CEL_ERROR)
        rc = err_set(err, ERR_INVALID, "%.*s", (int)cel_shorten(cel__str(result.text), FAULT_MAX).len,
                     result.text);
    else if (result.kind != CEL_BOOL)
        rc = err_set(err, ERR_INVALID, "CEL result of type %s could not be converted to bool",
                     cel__kind_name(result.kind));
    *out = cel_is_true(result);
    cel_run_clear(run);
    return rc;
}

bool cel_is_version(const char *text)
{
    cel_run_auto struct cel_run run = {0};
    return strlen(text) <= VALUE_MAX && cel__semver(&run, cel__str(text), false).kind == CEL_SEMVER;
}
