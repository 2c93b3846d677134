/* FlowSchemas and PriorityLevelConfigurations. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#define PRECEDENCE_MAX 10000
#define QUEUES_MAX 10000000

static bool is_named(const json_t *object, const char *name)
{
    return !strcmp(json_str_or_empty(object, "metadata", "name"), name);
}

static const char *immortal(const json_t *object)
{
    return is_named(object, "exempt") || is_named(object, "catch-all") ? "it is mandatory in every cluster"
                                                                       : NULL;
}

static void check_fixed(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    if (!old || !immortal(object) || json_equal(spec, json_object_get(old, "spec")))
        return;
    mem_auto char *detail =
        mem_printf("spec of '%s' must equal the fixed value", json_str(object, "metadata", "name"));
    error_invalid(errors, AT(NULL, "spec"), spec, detail);
}

static void default_int(json_t *object, const char *name, int value)
{
    if (object && !int_at(object, name))
        json_set_int(object, name, value);
}

/* at names a member of owner. */
static void check_between(struct field_errors *errors, const struct where *at, const json_t *owner,
                          int64_t low, int64_t high, const char *detail)
{
    if (int_at(owner, at->name) < low || int_at(owner, at->name) > high)
        error_invalid_int(errors, at, int_at(owner, at->name), detail);
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *status = AT(NULL, "status"), *at = AT(status, "conditions");
    json_auto_t *seen = json_object();
    size_t i;
    const json_t *condition;
    json_array_foreach(json_at(object, "status", "conditions"), i, condition)
    {
        const struct where *item = AT_INDEX(at, i);
        if (!*text_at(condition, "type"))
            error_required(errors, AT(item, "type"), "");
        else if (occurs_before(seen, condition, "type", NULL))
            error_duplicate_text(errors, AT(item, "type"), text_at(condition, "type"));
    }
}

/* ---- FlowSchemas ---- */

typedef void check_item(struct field_errors *errors, const struct where *at, const json_t *item);

/* Returns how many there are. */
static size_t check_each(struct field_errors *errors, const struct where *at, const json_t *owner,
                         check_item *check)
{
    const json_t *list = json_object_get(owner, at->name);
    for (size_t i = 0; i < json_array_size(list); i++)
        check(errors, AT_INDEX(at, i), json_array_get(list, i));
    return json_array_size(list);
}

/* Either "*" alone, or others. required NULL: it may be empty; check NULL: any text will do. */
static void check_list(struct field_errors *errors, const struct where *at, const json_t *rule,
                       const char *what, const char *required, check_item *check)
{
    const json_t *list = json_object_get(rule, at->name);
    bool all = false;
    for (size_t i = 0; i < json_array_size(list); i++)
        all |= !strcmp(json_or_empty_(json_array_get(list, i)), "*");
    if (!json_array_size(list) && required) {
        error_required(errors, at, required);
    } else if (all && json_array_size(list) > 1) {
        mem_auto char *detail = mem_printf("if '*' is present, must not specify other %s", what);
        error_invalid(errors, at, list, detail);
    } else if (!all && check) {
        check_each(errors, at, rule, check);
    }
}

static void check_verb(struct field_errors *errors, const struct where *at, const json_t *verb)
{
    static const char *const verbs[] = {"create", "delete", "deletecollection", "get",   "list",
                                        "patch",  "proxy",  "update",           "watch", NULL};
    check_enum(errors, at->parent, json_or_empty_(verb), verbs);
}

static void check_namespace(struct field_errors *errors, const struct where *at, const json_t *name)
{
    check_name(errors, at, json_or_empty_(name), name_check_dns_label);
}

static void check_path(struct field_errors *errors, const struct where *at, const json_t *value)
{
    const char *path = json_or_empty_(value), *star = strchr(path, '*');
    if (*path != '/')
        error_invalid(errors, at, value, *path ? "must start with slash" : "must not be empty");
    else if (strchr(path, ' '))
        error_invalid(errors, at, value, "must not contain white-space");
    else if (strstr(path, "//"))
        error_invalid(errors, at, value, "must not contain double slash");
    else if (star && (star[1] || star[-1] != '/'))
        error_invalid(errors, at, value, "wildcard can only do suffix matching");
}

static void check_resource_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    const char *scoped = "resource rules that are not cluster scoped must supply at least one namespace";
    check_list(errors, AT(at, "verbs"), rule, "verbs", "verbs must contain at least one value", check_verb);
    check_list(errors, AT(at, "apiGroups"), rule, "api groups",
               "resource rules must supply at least one api group", NULL);
    check_list(errors, AT(at, "resources"), rule, "resources",
               "resource rules must supply at least one resource", NULL);
    check_list(errors, AT(at, "namespaces"), rule, "namespaces",
               json_bool_at(rule, "clusterScope") ? NULL : scoped, check_namespace);
}

static void check_path_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    check_list(errors, AT(at, "verbs"), rule, "verbs", "verbs must contain at least one value", check_verb);
    check_list(errors, AT(at, "nonResourceURLs"), rule, "non-resource URLs",
               "nonResourceURLs must contain at least one value", check_path);
}

static void check_subject(struct field_errors *errors, const struct where *at, const json_t *subject)
{
    static const char *const kinds[] = {"Group", "ServiceAccount", "User", NULL};
    static const char *const members[] = {"group", "serviceAccount", "user"};
    check_enum(errors, AT(at, "kind"), text_at(subject, "kind"), kinds);
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        const struct where *own = AT(at, members[i]);
        const json_t *who = json_object_get(subject, members[i]);
        bool meant = !strcmp(text_at(subject, "kind"), kinds[i]);
        mem_auto char *detail = mem_printf("%s is %s when subject kind is %s'%s'", members[i],
                                           meant ? "required" : "forbidden", meant ? "" : "not ", kinds[i]);
        if (meant && !who)
            error_required(errors, own, detail);
        else if (!meant && who)
            error_forbidden(errors, own, detail);
        else if (who && !*text_at(who, "name"))
            error_required(errors, AT(own, "name"), "");
        else if (who && !strcmp(kinds[i], "ServiceAccount"))
            check_required_name(errors, AT(own, "namespace"), text_at(who, "namespace"),
                                name_check_dns_label);
    }
}

static void check_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    if (!check_each(errors, AT(at, "subjects"), rule, check_subject))
        error_required(errors, AT(at, "subjects"), "subjects must contain at least one value");
    size_t count = check_each(errors, AT(at, "resourceRules"), rule, check_resource_rule);
    if (!check_each(errors, AT(at, "nonResourceRules"), rule, check_path_rule) && !count)
        error_required(errors, at, "at least one of resourceRules and nonResourceRules has to be non-empty");
}

static void validate_schema(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const methods[] = {"ByNamespace", "ByUser", NULL};
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec"), *precedence = AT(at, "matchingPrecedence");
    const struct where *method = AT(at, "distinguisherMethod"), *level = AT(at, "priorityLevelConfiguration");
    check_between(errors, precedence, spec, 1, INT32_MAX, "must be a positive value");
    check_between(errors, precedence, spec, INT32_MIN, PRECEDENCE_MAX, "must not be greater than 10000");
    if (int_at(spec, precedence->name) == 1 && !is_named(object, "exempt"))
        error_invalid_int(errors, precedence, 1,
                          "only the schema named 'exempt' may have matchingPrecedence 1");
    if (json_object_get(spec, method->name))
        check_enum(errors, AT(method, "type"), json_str_or_empty(spec, method->name, "type"), methods);
    check_required_name(errors, AT(level, "name"), json_str_or_empty(spec, level->name, "name"),
                        name_check_dns_subdomain);
    check_each(errors, AT(at, "rules"), spec, check_rule);
    check_fixed(errors, object, old);
}

static void default_schema(json_t *object)
{
    default_int(json_object_ensure(object, "spec"), "matchingPrecedence", 1000);
}

static json_t *cell_dangling(const struct table__call *call)
{
    return json_string(json_str(table__condition(call->object, "Dangling"), "status") ?: "?");
}

static const struct table__function schema_cells[] = {{"dangling", cell_dangling}, {NULL, NULL}};

KIND_RULES(flowcontrol_schema) = {
    .name = name_check_dns_subdomain,
    .defaults = default_schema,
    .validate = validate_schema,
    .status = validate_status,
    .cells = schema_cells,
    .immortal = immortal,
};

/* ---- PriorityLevelConfigurations ---- */

static void default_level(json_t *object)
{
    json_t *queuing = json_at(object, "spec", "limited", "limitResponse", "queuing");
    default_int(queuing, "queues", 64);
    default_int(queuing, "handSize", 8);
    default_int(queuing, "queueLengthLimit", 50);
}

static void check_response(struct field_errors *errors, const struct where *at, const json_t *response)
{
    static const char *const types[] = {"Queue", "Reject", NULL};
    const json_t *queuing = json_object_get(response, "queuing");
    const struct where *own = AT(at, "queuing");
    check_enum(errors, AT(at, "type"), text_at(response, "type"), types);
    if (!queuing && !strcmp(text_at(response, "type"), "Queue"))
        error_required(errors, own, "must not be empty if limited.limitResponse.type is Queue");
    if (!queuing)
        return;
    if (!strcmp(text_at(response, "type"), "Reject"))
        error_forbidden(errors, own, "must be nil if limited.limitResponse.type is not Queue");
    check_between(errors, AT(own, "queueLengthLimit"), queuing, 1, INT32_MAX, "must be positive");
    check_between(errors, AT(own, "queues"), queuing, 1, QUEUES_MAX,
                  "must be positive, and not greater than 10000000");
    check_between(errors, AT(own, "handSize"), queuing, 1, int_at(queuing, "queues"),
                  "must be positive, and not greater than queues");
}

static void validate_level(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const types[] = {"Exempt", "Limited", NULL};
    const json_t *spec = json_object_get(object, "spec");
    bool exempt = !strcmp(text_at(spec, "type"), "Exempt");
    const struct where *at = AT(NULL, "spec"), *own = AT(at, exempt ? "exempt" : "limited");
    const struct where *other = AT(at, exempt ? "limited" : "exempt");
    const json_t *limits = json_object_get(spec, own->name);
    check_enum(errors, AT(at, "type"), text_at(spec, "type"), types);
    if (exempt != is_named(object, "exempt"))
        error_invalid_text(errors, AT(at, "type"), text_at(spec, "type"),
                           "must be 'Exempt' if and only if `name` is 'exempt'");
    if (json_object_get(spec, other->name))
        error_forbidden(errors, other,
                        exempt ? "must be nil if the type is not Limited"
                               : "must be nil if the type is Limited");
    check_between(errors, AT(own, "nominalConcurrencyShares"), limits, 0, INT32_MAX,
                  "must be a non-negative integer");
    check_between(errors, AT(own, "lendablePercent"), limits, 0, 100, "must be between 0 and 100, inclusive");
    check_between(errors, AT(own, "borrowingLimitPercent"), limits, 0, INT32_MAX,
                  "if specified, must be a non-negative integer");
    if (exempt)
        return;
    if (limits)
        check_response(errors, AT(own, "limitResponse"), json_object_get(limits, "limitResponse"));
    else
        error_required(errors, own, "must not be empty when type is Limited");
    check_fixed(errors, object, old);
}

static json_t *cell_number(const struct table__call *call)
{
    return call->values[0] ? json_sprintf("%lld", (long long)json_integer_value(call->values[0]))
                           : json_string("<none>");
}

static const struct table__function level_cells[] = {{"number", cell_number}, {NULL, NULL}};

KIND_RULES(flowcontrol_level) = {
    .name = name_check_dns_subdomain,
    .defaults = default_level,
    .validate = validate_level,
    .status = validate_status,
    .cells = level_cells,
    .immortal = immortal,
};
