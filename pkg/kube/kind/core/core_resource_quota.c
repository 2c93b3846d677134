/* ResourceQuotas. Their effect on other objects is in helpers/quota.h. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "object/quantity.h"

#include <stdlib.h>
#include <string.h>

static void set_defaults(json_t *object)
{
    round_resources(json_at(object, "spec", "hard"));
    round_resources(json_at(object, "status", "hard"));
    round_resources(json_at(object, "status", "used"));
}

/* ---- amounts ---- */

static bool has_prefix(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

/* Resources of pods, of which there are parts. */
static bool is_compute(const char *name)
{
    static const char *const names[] = {
        "cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory", NULL};
    return is_one_of(name, names);
}

/* Those of which there are only whole ones. */
static bool is_counted(const char *name)
{
    static const char *const names[] = {
        "pods",    "resourcequotas", "services",           "replicationcontrollers",
        "secrets", "configmaps",     "services.nodeports", "persistentvolumeclaims",
        NULL};
    bool is_extended = strchr(name, '/') && !strstr(name, "kubernetes.io/") && !has_prefix(name, "requests.");
    return is_one_of(name, names) || !strcmp(name, "services.loadbalancers") || is_extended;
}

static void check_hard(struct field_errors *errors, const struct where *at, const json_t *amounts)
{
    const char *name;
    json_t *amount;
    json_object_foreach((json_t *)amounts, name, amount)
    {
        const struct where *here = AT_KEY(at, name);
        int64_t milli = 0;
        check_resource_name(errors, here, name, false);
        if (!strcmp(name, "storage"))
            error_invalid_text(errors, here, name, "must be a standard resource for quota");
        quantity_milli(json_or_empty_(amount), &milli);
        if (milli < 0)
            error_invalid(errors, here, amount, "must be greater than or equal to 0");
        if (is_counted(name) && milli % 1000)
            error_invalid(errors, here, amount, "must be an integer");
    }
}

/* ---- scopes ---- */

static const char *const scopes[] = {"Terminating",
                                     "NotTerminating",
                                     "BestEffort",
                                     "NotBestEffort",
                                     "PriorityClass",
                                     "CrossNamespacePodAffinity",
                                     "VolumeAttributesClass",
                                     NULL};

/* Most scopes are about pods; those without requests are only counted. Names with a slash may be anything. */
static bool fits(const char *scope, const char *name)
{
    if (!strcmp(scope, "VolumeAttributesClass"))
        return strchr(name, '/') || !strcmp(name, "persistentvolumeclaims") ||
               !strcmp(name, "requests.storage");
    return strchr(name, '/') || !strcmp(name, "pods") ||
           (strcmp(scope, "BestEffort") != 0 && is_compute(name));
}

static void check_scope(struct field_errors *errors, const struct where *at, const json_t *shown,
                        const char *scope, const json_t *hard)
{
    size_t count;
    const char **names = json_sorted_keys(hard, &count);
    for (size_t i = 0; i < count && is_one_of(scope, scopes); i++)
        if (!fits(scope, names[i]))
            error_invalid(errors, at, shown, "unsupported scope applied to resource");
    free(names);
}

static void check_conflicts(struct field_errors *errors, const struct where *at, const json_t *shown,
                            const json_t *seen)
{
    for (size_t i = 0; i < 4; i += 2)
        if (json_object_get(seen, scopes[i]) && json_object_get(seen, scopes[i + 1]))
            error_invalid(errors, at, shown, "conflicting scopes");
}

static void check_scopes(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *list = json_object_get(spec, "scopes"), *scope;
    json_auto_t *seen = json_object();
    size_t i;
    json_array_foreach(list, i, scope)
    {
        const char *name = json_or_empty_(scope);
        if (!is_one_of(name, scopes))
            error_invalid(errors, at, list, "unsupported scope");
        check_scope(errors, at, list, name, json_object_get(spec, "hard"));
        json_object_set_new(seen, name, json_true());
    }
    check_conflicts(errors, at, list, seen);
}

static void check_operator(struct field_errors *errors, const struct where *at, const json_t *expression)
{
    const char *operator= text_at(expression, "operator"), *scope = text_at(expression, "scopeName");
    const json_t *values = json_object_get(expression, "values");
    bool has_classes = !strcmp(scope, "PriorityClass") || !strcmp(scope, "VolumeAttributesClass");
    bool lists = !strcmp(operator, "In") || !strcmp(operator, "NotIn");
    bool asks = !strcmp(operator, "Exists") || !strcmp(operator, "DoesNotExist");
    if (is_one_of(scope, scopes) && !has_classes && strcmp(operator, "Exists") != 0)
        error_invalid_text(errors, AT(at, "operator"), operator,
                           "must be 'Exist' when scope is any of ResourceQuotaScopeTerminating, "
                           "ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, "
                           "ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity");
    if (lists && !json_array_size(values))
        error_required(errors, AT(at, "values"),
                       "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector");
    else if (asks && json_array_size(values))
        error_invalid(errors, AT(at, "values"), values,
                      "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector");
    else if (!lists && !asks)
        error_invalid_text(errors, AT(at, "operator"), operator, "not a valid selector operator");
}

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *selector = json_object_get(spec, "scopeSelector"), *expression;
    const struct where *here = AT(at, "matchExpressions");
    json_auto_t *seen = json_object();
    size_t i;
    json_array_foreach(json_object_get(selector, "matchExpressions"), i, expression)
    {
        const char *name = text_at(expression, "scopeName");
        if (!is_one_of(name, scopes))
            error_invalid_text(errors, AT(here, "scopeName"), name, "unsupported scope");
        check_scope(errors, here, selector, name, json_object_get(spec, "hard"));
        check_operator(errors, here, expression);
        json_object_set_new(seen, name, json_true());
    }
    check_conflicts(errors, here, json_object_get(spec, "scopes"), seen);
}

static bool has_all(const json_t *list, const json_t *others)
{
    json_auto_t *seen = json_object();
    size_t i;
    const json_t *item;
    json_array_foreach(list, i, item) json_object_set_new(seen, json_or_empty_(item), json_true());
    json_array_foreach(others, i, item) if (!json_object_get(seen, json_or_empty_(item))) return false;
    return true;
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec"), *scopes_at = AT(at, "scopes");
    const json_t *now = json_object_get(spec, "scopes"), *before = json_at(old, "spec", "scopes");
    check_hard(errors, AT(at, "hard"), json_object_get(spec, "hard"));
    check_scopes(errors, scopes_at, spec);
    check_selector(errors, AT(at, "scopeSelector"), spec);
    if (old && (!has_all(now, before) || !has_all(before, now)))
        error_invalid(errors, scopes_at, now, "field is immutable");
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "status");
    check_hard(errors, AT(at, "hard"), json_at(object, "status", "hard"));
    check_hard(errors, AT(at, "used"), json_at(object, "status", "used"));
}

/* ---- columns ---- */

/* "pods: 1/4, requests.cpu: 500m/2", of limits or of all else. */
static json_t *cell_amounts(const struct table__call *call, bool limits)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *hard = json_object_get(call->values[0], "hard");
    const json_t *used = json_object_get(call->values[0], "used");
    size_t count;
    const char **names = json_sorted_keys(hard, &count);
    for (size_t i = 0; i < count; i++) {
        const char *in_use = json_str_or_empty(used, names[i]);
        if (has_prefix(names[i], "limits.") == limits)
            buf_printf(&text, "%s%s: %s/%s", text.len ? ", " : "", names[i], *in_use ? in_use : "0",
                       json_str_or_empty(hard, names[i]));
    }
    free(names);
    return json_string(buf_str(&text));
}

static json_t *cell_requests(const struct table__call *call)
{
    return cell_amounts(call, false);
}

static json_t *cell_limits(const struct table__call *call)
{
    return cell_amounts(call, true);
}

static const struct table__function cells[] = {
    {"requests", cell_requests}, {"limits", cell_limits}, {NULL, NULL}};

KIND_RULES(core_resource_quota) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .validate = validate,
    .enumerates = true,
    .status = validate_status,
    .cells = cells,
    .is_charged = true,
};
