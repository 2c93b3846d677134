/* See policy.h. */
#include "audit/policy.h"

#include "codec/json.h"

const char *const audit_levels[] = {"None", "Metadata", "Request", "RequestResponse", NULL};
const char *const audit_stages[] = {"RequestReceived", "ResponseStarted", "ResponseComplete", "Panic", NULL};

/* -1: it is none of them. */
static int index_of(const char *const *names, const json_t *value)
{
    for (int i = 0; names[i]; i++)
        if (!strcmp(names[i], json_or_empty_(value)))
            return i;
    return -1;
}

static size_t size_at(const json_t *object, const char *list)
{
    return json_array_size(json_object_get(object, list));
}

/* ---- its form ---- */

struct member {
    const char *name, *type; /* as json_kind_name has it; of a list: that of its items */
    bool is_list;
    const char *const *values;    /* NULL: any */
    const struct member *members; /* of objects; NULL: any */
};

static const struct member of_resources[] = {
    {"group", "string", false, NULL, NULL},
    {"resources", "string", true, NULL, NULL},
    {"resourceNames", "string", true, NULL, NULL},
    {0},
};
static const struct member of_rule[] = {
    {"level", "string", false, audit_levels, NULL},    {"users", "string", true, NULL, NULL},
    {"userGroups", "string", true, NULL, NULL},        {"verbs", "string", true, NULL, NULL},
    {"resources", "object", true, NULL, of_resources}, {"namespaces", "string", true, NULL, NULL},
    {"nonResourceURLs", "string", true, NULL, NULL},   {"omitStages", "string", true, audit_stages, NULL},
    {"omitManagedFields", "bool", false, NULL, NULL},  {0},
};
static const struct member of_policy[] = {
    {"apiVersion", "string", false, NULL, NULL},
    {"kind", "string", false, NULL, NULL},
    {"metadata", "object", false, NULL, NULL},
    {"rules", "object", true, NULL, of_rule},
    {"omitStages", "string", true, audit_stages, NULL},
    {"omitManagedFields", "bool", false, NULL, NULL},
    {0},
};

static int check_members(const json_t *object, const struct member *members, struct err *err);

static int check_value(const json_t *value, const struct member *member, struct err *err)
{
    if (strcmp(json_kind_name(value), member->type) != 0)
        return err_set(err, ERR_INVALID, "expected %s, found %s", member->type, json_kind_name(value));
    if (member->values && index_of(member->values, value) < 0)
        return err_set(err, ERR_INVALID, "unsupported value \"%s\"", json_or_empty_(value));
    return member->members ? check_members(value, member->members, err) : 0;
}

static int check_members(const json_t *object, const struct member *members, struct err *err)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)object, name, value)
    {
        const struct member *member = members;
        while (member->name && strcmp(member->name, name) != 0)
            member++;
        if (!member->name)
            return err_set(err, ERR_INVALID, "unknown field \"%s\"", name);
        if (json_is_null(value))
            continue;
        if (member->is_list && !json_is_array(value))
            return err_set(err, ERR_INVALID, "%s: expected a list", name);
        if (!member->is_list && check_value(value, member, err))
            return err_wrap(err, "%s", name);
        for (size_t i = 0; i < json_array_size(value); i++)
            if (check_value(json_array_get(value, i), member, err))
                return err_wrap(err, "%s[%zu]", name, i);
    }
    return 0;
}

static bool is_for_resources(const json_t *rule)
{
    return size_at(rule, "resources") || size_at(rule, "namespaces");
}

int audit_policy_check(const json_t *policy, struct err *err)
{
    size_t i;
    const json_t *rule;
    if (strcmp(json_str_or_empty(policy, "apiVersion"), "audit.k8s.io/v1") != 0 ||
        strcmp(json_str_or_empty(policy, "kind"), "Policy") != 0 || !size_at(policy, "rules"))
        return err_set(err, ERR_INVALID, "expected a Policy of audit.k8s.io/v1 with at least one rule");
    json_array_foreach(json_object_get(policy, "rules"), i, rule)
    {
        if (!json_str(rule, "level"))
            return err_set(err, ERR_INVALID, "rules[%zu]: has no level", i);
        if (is_for_resources(rule) && size_at(rule, "nonResourceURLs"))
            return err_set(err, ERR_INVALID,
                           "rules[%zu]: cannot apply to both resources and non-resource URLs", i);
    }
    return check_members(policy, of_policy, err);
}

/* ---- matching: an empty list stands for all ---- */

static bool has(const json_t *owner, const char *list, const char *value)
{
    const json_t *items = json_object_get(owner, list);
    for (size_t i = 0; i < json_array_size(items); i++)
        if (!strcmp(json_or_empty_(json_array_get(items, i)), value))
            return true;
    return !json_array_size(items);
}

typedef bool fits(const json_t *item, const struct rbac_attributes *request);

static bool any(const json_t *owner, const char *list, fits *fn, const struct rbac_attributes *request)
{
    const json_t *items = json_object_get(owner, list);
    for (size_t i = 0; i < json_array_size(items); i++)
        if (fn(json_array_get(items, i), request))
            return true;
    return !json_array_size(items);
}

static bool fits_user_group(const json_t *item, const struct rbac_attributes *request)
{
    for (size_t i = 0; i < request->group_count; i++)
        if (!strcmp(json_or_empty_(item), request->groups[i]))
            return true;
    return false;
}

static bool fits_path(const json_t *item, const struct rbac_attributes *request)
{
    const char *text = json_or_empty_(item);
    size_t len = strcspn(text, "*");
    return !strncmp(text, request->path, text[len] ? len : len + 1);
}

/* RESOURCE or RESOURCE/SUBRESOURCE, with a star for either, or for both. */
static bool fits_resource(const json_t *item, const struct rbac_attributes *request)
{
    const char *text = json_or_empty_(item);
    size_t len = strcspn(text, "/");
    const char *sub = text[len] ? text + len + 1 : "";
    bool named = len == strlen(request->resource) && !strncmp(text, request->resource, len);
    return !strcmp(text, "*") ||
           ((named || !strncmp(text, "*/", 2)) && (!strcmp(sub, "*") || !strcmp(sub, request->subresource)));
}

static bool fits_group(const json_t *item, const struct rbac_attributes *request)
{
    const char *group = json_str_or_empty(item, "group");
    return (!strcmp(group, request->group) || !strcmp(group, "*")) &&
           has(item, "resourceNames", request->name) && any(item, "resources", fits_resource, request);
}

static bool matches(const json_t *rule, const struct rbac_attributes *request)
{
    if (!has(rule, "users", request->user) || !has(rule, "verbs", request->verb) ||
        !any(rule, "userGroups", fits_user_group, request))
        return false;
    if (request->path)
        return !is_for_resources(rule) && any(rule, "nonResourceURLs", fits_path, request);
    return !size_at(rule, "nonResourceURLs") && has(rule, "namespaces", request->namespace) &&
           any(rule, "resources", fits_group, request);
}

static unsigned omitted_by(const json_t *owner)
{
    unsigned stages = 0;
    for (unsigned stage = 0; size_at(owner, "omitStages") && audit_stages[stage]; stage++)
        stages |= (unsigned)has(owner, "omitStages", audit_stages[stage]) << stage;
    return stages;
}

struct audit_verdict audit_policy_judge(const json_t *policy, const struct rbac_attributes *request)
{
    size_t i;
    const json_t *rule;
    json_array_foreach(json_object_get(policy, "rules"), i, rule)
    {
        if (!matches(rule, request))
            continue;
        const json_t *omits = json_at(rule, "omitManagedFields") ?: json_at(policy, "omitManagedFields");
        return (struct audit_verdict){(enum audit_level)index_of(audit_levels, json_at(rule, "level")),
                                      omitted_by(policy) | omitted_by(rule), json_is_true(omits)};
    }
    return (struct audit_verdict){.level = AUDIT_NONE};
}
