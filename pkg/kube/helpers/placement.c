/* See placement.h. */
#include "helpers/placement.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <stdlib.h>
#include <string.h>

static bool in_values(const json_t *values, const char *value)
{
    size_t i;
    json_t *v;
    json_array_foreach(values, i, v)
    {
        if (!strcmp(json_or_empty_(v), value))
            return true;
    }
    return false;
}

static bool compares(const char *value, const json_t *values, bool greater)
{
    const char *bound = json_string_value(json_array_get(values, 0));
    char *end_a, *end_b;
    if (!value || !bound || !*value || !*bound)
        return false;
    long long a = strtoll(value, &end_a, 10), b = strtoll(bound, &end_b, 10);
    return !*end_a && !*end_b && (greater ? a > b : a < b);
}

static bool requirement_holds(const json_t *requirement, const char *value)
{
    const char *operator= json_str_or_empty(requirement, "operator");
    const json_t *values = json_object_get(requirement, "values");
    if (!strcmp(operator, "In"))
        return value && in_values(values, value);
    if (!strcmp(operator, "NotIn"))
        return !value || !in_values(values, value);
    if (!strcmp(operator, "Exists"))
        return value;
    if (!strcmp(operator, "DoesNotExist"))
        return !value;
    return compares(value, values, !strcmp(operator, "Gt"));
}

bool placement_term_matches(const json_t *term, const char *node, const json_t *labels)
{
    const json_t *expressions = json_object_get(term, "matchExpressions");
    const json_t *fields = json_object_get(term, "matchFields");
    if (json_array_size(expressions) + json_array_size(fields) == 0)
        return false; /* an empty term selects nothing */
    size_t i;
    json_t *requirement;
    json_array_foreach(expressions, i, requirement)
    {
        if (!requirement_holds(requirement, json_str(labels, json_str_or_empty(requirement, "key"))))
            return false;
    }
    json_array_foreach(fields, i, requirement)
    {
        bool name = !strcmp(json_str_or_empty(requirement, "key"), "metadata.name");
        if (!requirement_holds(requirement, name ? node : NULL))
            return false;
    }
    return true;
}

bool placement_selects(const json_t *pod, const char *node, const json_t *labels)
{
    const char *name;
    json_t *value;
    json_object_foreach(json_at(pod, "spec", "nodeSelector"), name, value)
    {
        const char *have = json_str(labels, name);
        if (!have || strcmp(have, json_or_empty_(value)) != 0)
            return false;
    }
    const json_t *required =
        json_at(pod, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution");
    if (!required)
        return true;
    size_t i;
    json_t *term;
    json_array_foreach(json_object_get(required, "nodeSelectorTerms"), i, term)
    {
        if (placement_term_matches(term, node, labels))
            return true;
    }
    return false;
}

/* The term says by metadata.name which nodes it may be; *here: this one is among them. */
static bool term_names_nodes(const json_t *term, const char *node, bool *here)
{
    size_t i;
    json_t *requirement;
    bool names = false;
    *here = true;
    json_array_foreach(json_object_get(term, "matchFields"), i, requirement)
    {
        if (strcmp(json_str_or_empty(requirement, "operator"), "In") != 0)
            continue;
        names = true;
        *here &= in_values(json_object_get(requirement, "values"), node);
    }
    return names;
}

bool placement_names_others(const json_t *pod, const char *node)
{
    const json_t *terms = json_at(pod, "spec", "affinity", "nodeAffinity",
                                  "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms");
    size_t i;
    json_t *term;
    json_array_foreach(terms, i, term)
    {
        bool here;
        if (!term_names_nodes(term, node, &here) || here)
            return false;
    }
    return json_array_size(terms) > 0;
}

static bool tolerates(const json_t *pod, const json_t *taint)
{
    size_t i;
    json_t *toleration;
    json_array_foreach(json_at(pod, "spec", "tolerations"), i, toleration)
    {
        if (kube_tolerates(toleration, taint))
            return true;
    }
    return false;
}

bool placement_tolerates(const json_t *pod, const json_t *taints, bool running)
{
    size_t i;
    json_t *taint;
    json_array_foreach(taints, i, taint)
    {
        const char *effect = json_str_or_empty(taint, "effect");
        bool keeps_away = !strcmp(effect, "NoExecute") || (!running && !strcmp(effect, "NoSchedule"));
        if (keeps_away && !(running && taint_is_suspicion(taint)) && !tolerates(pod, taint))
            return false;
    }
    return true;
}

static const char *named_node(const json_t *term)
{
    size_t i;
    json_t *field;
    json_array_foreach(json_object_get(term, "matchFields"), i, field)
    {
        const json_t *values = json_object_get(field, "values");
        if (!strcmp(json_str_or_empty(field, "key"), "metadata.name") &&
            !strcmp(json_str_or_empty(field, "operator"), "In") && json_array_size(values) == 1)
            return json_or_empty_(json_array_get(values, 0));
    }
    return "";
}

const char *placement_node_of(const json_t *pod)
{
    const char *node = json_str_or_empty(pod, "spec", "nodeName");
    size_t i;
    json_t *term;
    json_array_foreach(json_at(pod, "spec", "affinity", "nodeAffinity",
                               "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms"),
                       i, term)
    {
        if (!*node)
            node = named_node(term);
    }
    return node;
}
