/* See match.h. */
#include "admission/match.h"

#include "admission/attributes.h"
#include "codec/json_texts.h"
#include "context/guards.h"
#include "kind/kind.h"

bool match_is_exempt(const struct api_call *call)
{
    const struct api_request *request = call->request;
    bool of_the_node =
        !strcmp(request->user.name, "system:apiserver") || !strcmp(request->user.name, "system:katena");
    bool configures = kind_rules(call->kind)->configures_admission;
    return call->admission.inner || configures || (request->in_process && of_the_node);
}

bool match_is_nobody(struct api_call *call)
{
    if (match_is_exempt(call))
        return true;
    struct state_snapshot *snapshot = call_snapshot(call);
    if (call->unguarded)
        return true;
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    static const char prefix[] = ADMISSION_GROUP; /* with its NUL, as keys begin */
    struct state_iter *iter = ops->iter_begin(snapshot, prefix, sizeof(prefix), NULL, 0);
    struct state_object any;
    call->unguarded = !ops->iter_next(iter, &any);
    ops->iter_end(iter);
    guards_note(call, &(struct resource_key){.group = ADMISSION_GROUP});
    return call->unguarded || call->guards.displaced.len;
}

/* ---- rules ---- */

bool match_resource(const char *pattern, const char *resource, const char *subresource)
{
    size_t len = strcspn(pattern, "/");
    const char *part = pattern[len] ? pattern + len + 1 : "";
    return ((len == 1 && *pattern == '*') || (!strncmp(pattern, resource, len) && !resource[len])) &&
           (!strcmp(part, "*") || !strcmp(part, subresource));
}

static bool lists(const json_t *rule, const char *member, const char *text)
{
    return json_has_text(json_object_get(rule, member), text);
}

static bool covers(const json_t *rule, const char *member, const char *text)
{
    return lists(rule, member, text) || lists(rule, member, "*");
}

/* All of a rule but group and version. */
static bool is_about(const struct api_call *call, const json_t *object, const json_t *rule)
{
    bool named = false;
    size_t i;
    const json_t *pattern;
    json_array_foreach(json_object_get(rule, "resources"), i, pattern)
    {
        named |= match_resource(json_or_empty_(pattern), call->kind->plural, call->admission.subresource);
    }
    return named && covers(rule, "operations", attributes_operation(call)) &&
           strcmp(json_str_or_empty(rule, "scope"), call->kind->namespaced ? "Cluster" : "Namespaced") != 0 &&
           (!json_array_size(json_object_get(rule, "resourceNames")) ||
            lists(rule, "resourceNames", attributes_name(call, object)));
}

static bool covers_form(const json_t *rule, const struct schema_kind *form)
{
    return covers(rule, "apiGroups", form->group) && covers(rule, "apiVersions", form->version);
}

static const struct schema_kind *other_form(const struct api_call *call, const json_t *rule)
{
    const char *subresource = call->admission.subresource;
    for (size_t i = 0; i < kind_set_count(call->kinds); i++) {
        const struct schema_kind *form = kind_set_at(call->kinds, i), *stored = schema_stored(form);
        if (!strcmp(stored->plural, call->kind->plural) && !strcmp(stored->group, call->kind->group) &&
            (!*subresource || schema_subresource_find(form, subresource)) && covers_form(rule, form))
            return form;
    }
    return NULL;
}

const struct schema_kind *match_rules(const struct api_call *call, const json_t *object, const json_t *rules,
                                      const char *policy)
{
    const struct schema_kind *other = NULL;
    size_t i;
    const json_t *rule;
    json_array_foreach(rules, i, rule)
    {
        if (!is_about(call, object, rule))
            continue;
        if (covers_form(rule, call_form(call)))
            return call_form(call);
        if (!other && strcmp(policy, "Exact") != 0)
            other = other_form(call, rule);
    }
    return other;
}

/* ---- selectors ---- */

/* One that cannot be read lets nothing pass unseen. */
static struct selector *read_selector(const json_t *value)
{
    struct selector *selector = NULL;
    struct err err;
    return json_object_size(value) && !selector_from_object(&selector, value, &err) ? selector : NULL;
}

void match_selectors_read(struct match_selectors *out, const json_t *holder)
{
    out->namespace = read_selector(json_object_get(holder, "namespaceSelector"));
    out->object = read_selector(json_object_get(holder, "objectSelector"));
}

void match_selectors_free(struct match_selectors *selectors)
{
    selector_free(selectors->namespace);
    selector_free(selectors->object);
}

/* What cannot have labels, like the options of an exec, is selected by nothing. */
static bool selects(const struct selector *selector, const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    return metadata && selector_matches_labels(selector, json_object_get(metadata, "labels"));
}

int match_selectors(struct api_call *call, const json_t *object, const struct match_selectors *selectors)
{
    const json_t *old = call->admission.old, *namespace;
    if (selectors->object && !selects(selectors->object, object) && !selects(selectors->object, old))
        return 0;
    if (!selectors->namespace)
        return 1;
    if (call->kind->opens_namespace)
        return selects(selectors->namespace, object && !*call->admission.subresource ? object : old);
    int rc = attributes_namespace(call, &namespace);
    return rc ? rc : !namespace || selects(selectors->namespace, namespace);
}
