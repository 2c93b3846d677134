/* The rules of all custom kinds. See custom.h. */
#include "kind/custom/custom.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "kind/custom/schema_rules.h"
#include "kind/table/table_internal.h"
#include "object/custom/jsonpath.h"

#include <string.h>

/* ---- validation ---- */

static void check_replicas(struct field_errors *errors, const char *path, const json_t *object,
                           const json_t *old)
{
    const json_t *value = path ? jsonpath_get(object, path) : NULL;
    if (!value || json_equal(value, jsonpath_get(old, path)))
        return;
    if (!json_is_integer(value) || json_integer_value(value) < 0)
        error_invalid(errors, AT(NULL, path), value, "should be a non-negative integer");
    else if (json_integer_value(value) > INT32_MAX)
        error_invalid(errors, AT(NULL, path), value, "should be less than or equal to 2147483647");
}

static void check_scale(struct field_errors *errors, const struct crd_version *version, const json_t *object,
                        const json_t *old)
{
    const char *path = version->label_selector;
    const json_t *selector = path ? jsonpath_get(object, path) : NULL;
    check_replicas(errors, version->spec_replicas, object, old);
    check_replicas(errors, version->status_replicas, object, old);
    if (selector && !json_is_string(selector) && !json_equal(selector, jsonpath_get(old, path)))
        error_invalid(errors, AT(NULL, path), selector, "should be a label selector as a string");
}

static void *make_rules(const json_t *schema)
{
    return schema_rules_compile(schema);
}

static void free_rules(void *rules)
{
    schema_rules_free(rules);
}

void custom_validate(struct field_errors *errors, const struct schema_kind *kind, const json_t *object,
                     const json_t *old)
{
    static const struct crd_rules_type rules = {make_rules, free_rules};
    custom_check_value(errors, NULL, crd_schema(kind->custom), object, old);
    check_scale(errors, kind->custom, object, old);
    schema_rules_validate(errors, errors->warnings, crd_rules(kind->custom, &rules), object, old);
}

void check_kind_name(struct field_errors *errors, const struct where *at, const char *name)
{
    struct name_faults faults = {0};
    if (name_check_kind(&faults, name))
        return;
    buf_auto struct buf detail = BUF_INIT;
    buf_puts(&detail, "may have mixed case, but should otherwise match: ");
    name_faults_join(&detail, &faults, ",");
    error_invalid_text(errors, at, name, buf_str(&detail));
}

/* ---- columns ---- */

static json_t *text_cell(const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    if (json_is_string(value))
        return json_copy((json_t *)value);
    json_dump_buf(&text, value);
    return table__text(&text);
}

static json_t *age_cell(const json_t *value, int64_t now_us)
{
    buf_auto struct buf text = BUF_INIT;
    int64_t then_us;
    if (!timefmt_parse(json_string_value(value), &then_us))
        return json_string("<invalid>");
    table__put_age(&text, value, now_us);
    return table__text(&text);
}

json_t *custom_cell(const struct schema_column *column, const json_t *object, int64_t now_us)
{
    const json_t *value = jsonpath_first(object, column->expression);
    bool whole = !strcmp(column->type, "integer");
    if (!strcmp(column->type, "string") && value && !json_is_null(value))
        return text_cell(value);
    if (!strcmp(column->type, "date") && json_is_string(value))
        return age_cell(value, now_us);
    if (whole && json_is_real(value) && json_real_value(value) > -9e18 && json_real_value(value) < 9e18)
        return json_integer((json_int_t)json_real_value(value));
    if ((whole && json_is_integer(value)) || (!strcmp(column->type, "number") && json_is_number(value)) ||
        (!strcmp(column->type, "boolean") && json_is_boolean(value)))
        return json_copy((json_t *)value);
    return json_null();
}

/* ---- the rest ---- */

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    const json_t *finalizers = json_at(object, "metadata", "finalizers");
    size_t i;
    json_t *finalizer;
    if (json_array_size(finalizers) <= json_array_size(json_at(old, "metadata", "finalizers")))
        return;
    json_array_foreach(finalizers, i, finalizer)
    {
        const char *name = json_or_empty_(finalizer);
        if (!is_qualified_finalizer(name))
            warn_at(
                out, AT(NULL, "metadata.finalizers"),
                "\"%s\": prefer a domain-qualified finalizer name %sto avoid accidental conflicts with other "
                "finalizer writers",
                name, strchr(name, '.') ? "including a path (/) " : "");
    }
}

static void terms(struct kind_terms *out, const json_t *object)
{
    (void)object;
    kind_terms_add(out, CRD_TERM, "1");
}

const struct kind_rules kind_rules_custom = {
    .name = name_check_dns_subdomain,
    .enumerates = true,
    .any_finalizers = true,
    .warn = warn,
    .terms = terms,
};
