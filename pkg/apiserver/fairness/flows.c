/*
 * See flows.h. Most schemas fail to match by their subjects, so these are in one array, in order of
 * precedence.
 */
#include "fairness/flows.h"

#include "base/mem.h"
#include "codec/json.h"

/* One subject of one rule. */
struct entry {
    char *name;
    size_t len; /* that has to be equal: with the NUL, unless it stands for all that begin so */
    bool is_group;
    const json_t *rule;
    const char *method; /* of distinguishing */
    struct flow_class class;
};

struct flows {
    json_t *schemas, *levels;
    struct entry *entries;
    size_t count;
};

static void add_subject(struct flows *flows, struct entry entry, const json_t *subject)
{
    const json_t *account = json_object_get(subject, "serviceAccount"),
                 *group = json_object_get(subject, "group");
    const char *name = json_str_or_empty(account ?: group ?: json_object_get(subject, "user"), "name");
    entry.is_group = group;
    entry.name =
        account ? mem_printf("system:serviceaccount:%s:%s", json_str_or_empty(account, "namespace"), name)
                : mem_strdup(name);
    entry.len = strcmp(name, "*") ? strlen(entry.name) + 1 : strlen(entry.name) - 1;
    flows->entries = mem_reallocarray(flows->entries, flows->count + 1, sizeof(entry));
    flows->entries[flows->count++] = entry;
}

static void add_schema(struct flows *flows, const json_t *schema)
{
    struct entry entry = {
        .method = json_str_or_empty(schema, "spec", "distinguisherMethod", "type"),
        .class = {.schema_uid = json_str_or_empty(schema, "metadata", "uid"),
                  .level = json_str_or_empty(schema, "spec", "priorityLevelConfiguration", "name")}};
    size_t i, k;
    const json_t *level, *subject;
    json_array_foreach(flows->levels, i, level)
    {
        if (!strcmp(json_str_or_empty(level, "metadata", "name"), entry.class.level))
            entry.class.level_uid = json_str_or_empty(level, "metadata", "uid");
    }
    if (!entry.class.level_uid)
        return;
    json_array_foreach(json_at(schema, "spec", "rules"), i, entry.rule)
    {
        json_array_foreach(json_object_get(entry.rule, "subjects"), k, subject)
            add_subject(flows, entry, subject);
    }
}

static int by_precedence(const void *a, const void *b)
{
    const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;
    int64_t p = json_int_or(0, x, "spec", "matchingPrecedence"),
            q = json_int_or(0, y, "spec", "matchingPrecedence");
    return (p > q) - (p < q)
               ?: strcmp(json_str_or_empty(x, "metadata", "name"), json_str_or_empty(y, "metadata", "name"));
}

struct flows *flows_new(json_t *schemas, json_t *levels)
{
    struct flows *flows = mem_alloc(sizeof(*flows));
    size_t count = json_array_size(schemas);
    mem_auto const json_t **sorted = mem_calloc(count + 1, sizeof(json_t *));
    *flows = (struct flows){.schemas = json_incref(schemas), .levels = json_incref(levels)};
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_array_get(schemas, i);
    qsort(sorted, count, sizeof(json_t *), by_precedence);
    for (size_t i = 0; i < count; i++)
        add_schema(flows, sorted[i]);
    return flows;
}

void flows_free(struct flows *flows)
{
    if (!flows)
        return;
    for (size_t i = 0; i < flows->count; i++)
        free(flows->entries[i].name);
    free(flows->entries);
    json_decref(flows->schemas);
    json_decref(flows->levels);
    free(flows);
}

/* ---- matching ---- */

static bool is_subject(const struct entry *entry, const struct rbac_attributes *request)
{
    if (!entry->is_group || !entry->len)
        return !strncmp(entry->name, request->user, entry->len);
    for (size_t i = 0; i < request->group_count; i++)
        if (!strcmp(entry->name, request->groups[i]))
            return true;
    return false;
}

/* Whether a list of a rule has "*", or the value, with "/sub" behind it where there is one. */
static bool has(const json_t *rule, const char *list, const char *value, const char *sub)
{
    const json_t *items = json_object_get(rule, list);
    size_t len = strlen(value);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const char *text = json_or_empty_(json_array_get(items, i));
        if (!strcmp(text, "*") || (!strncmp(text, value, len) &&
                                   (*sub ? text[len] == '/' && !strcmp(text + len + 1, sub) : !text[len])))
            return true;
    }
    return false;
}

/* A path stands for all below it, too, with a star or without. */
static bool has_path(const json_t *rule, const char *path)
{
    const json_t *items = json_object_get(rule, "nonResourceURLs");
    for (size_t i = 0; i < json_array_size(items); i++) {
        const char *text = json_or_empty_(json_array_get(items, i));
        size_t len = strcspn(text, "*");
        if (!len || (!strncmp(text, path, len) && (text[len - 1] == '/' || !path[len] || path[len] == '/')))
            return true;
    }
    return false;
}

static bool covers(const json_t *rule, const struct rbac_attributes *r)
{
    if (!has(rule, "verbs", r->verb, ""))
        return false;
    if (r->path)
        return has_path(rule, r->path);
    return has(rule, "apiGroups", r->group, "") && has(rule, "resources", r->resource, r->subresource) &&
           (*r->namespace ? has(rule, "namespaces", r->namespace, "") : json_bool_at(rule, "clusterScope"));
}

bool flows_classify(const struct flows *flows, const struct rbac_attributes *request, struct flow_class *out)
{
    for (size_t i = 0; i < flows->count; i++) {
        const struct entry *entry = &flows->entries[i];
        if (!is_subject(entry, request))
            continue;
        const json_t *rules =
            json_object_get(entry->rule, request->path ? "nonResourceRules" : "resourceRules");
        for (size_t k = 0; k < json_array_size(rules); k++) {
            if (!covers(json_array_get(rules, k), request))
                continue;
            *out = entry->class;
            out->distinguisher = !*entry->method                   ? ""
                                 : strcmp(entry->method, "ByUser") ? request->namespace
                                                                   : request->user;
            return true;
        }
    }
    return false;
}
