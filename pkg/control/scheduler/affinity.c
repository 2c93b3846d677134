/* Matches node selectors and pod affinity selectors; see decide.h. */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/placement.h"

#include <string.h>

bool sched_term_matches(const struct sched_node *node, const json_t *term)
{
    return placement_term_matches(term, node->name, node->labels);
}

bool sched_node_selected(const struct sched_node *node, const json_t *pod)
{
    return placement_selects(pod, node->name, node->labels);
}

static const json_t *required_affinity(const json_t *pod)
{
    return json_at(pod, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution");
}

/* A member of spec.nodeSelector. */
struct sched_wanted {
    const struct sched_domains *domains;
    int64_t number; /* of its value */
};

void sched_choice_load(struct sched_choice *out, const struct sched_model *model, const json_t *pod)
{
    json_t *selector = json_at(pod, "spec", "nodeSelector"), *value;
    const char *key;
    *out = (struct sched_choice){.pod = pod,
                                 .affinity = required_affinity(pod),
                                 .labels = mem_calloc(json_object_size(selector), sizeof(*out->labels))};
    json_object_foreach(selector, key, value)
    {
        const struct sched_domains *domains = sched_domains_of(model, key);
        out->labels[out->count++] =
            (struct sched_wanted){domains, json_int_or(INT64_MAX, domains->numbers, json_or_empty_(value))};
    }
}

void sched_choice_free(struct sched_choice *choice)
{
    free(choice->labels);
}

bool sched_choice_takes(const struct sched_choice *choice, const struct sched_node *node)
{
    for (size_t i = 0; i < choice->count; i++) {
        if (sched_domain(choice->labels[i].domains, node) != choice->labels[i].number)
            return false;
    }
    return !choice->affinity || sched_node_selected(node, choice->pod);
}

const char *sched_node_named(const json_t *pod)
{
    const json_t *terms = json_object_get(required_affinity(pod), "nodeSelectorTerms");
    const json_t *field = json_array_get(json_at(json_array_get(terms, 0), "matchFields"), 0);
    const json_t *names = json_object_get(field, "values");
    bool one = json_array_size(terms) == 1 && json_array_size(names) == 1 &&
               !strcmp(json_str_or_empty(field, "operator"), "In");
    return one ? json_string_value(json_array_get(names, 0)) : NULL;
}

bool sched_node_unnamed(const struct sched_node *node, const json_t *pod)
{
    return placement_names_others(pod, node->name);
}

bool sched_tolerates(const struct sched_node *node, const json_t *pod)
{
    return placement_tolerates(pod, node->taints, false);
}

void sched_term_load(struct sched_term *out, const json_t *term, const char *home, size_t home_len)
{
    *out = (struct sched_term){.key = json_str_or_empty(term, "topologyKey"),
                               .namespaces = json_object_get(term, "namespaces")};
    const json_t *labels = json_object_get(term, "labelSelector");
    const json_t *namespaces = json_object_get(term, "namespaceSelector");
    out->label_selector = labels;
    if (json_is_object(labels))
        selector_from_object(&out->selector, labels, NULL);
    if (json_is_object(namespaces))
        selector_from_object(&out->namespace_selector, namespaces, NULL);
    else if (json_array_size(out->namespaces) == 0) {
        out->home = home;
        out->home_len = home_len;
    }
}

void sched_term_free(struct sched_term *term)
{
    selector_free(term->selector);
    selector_free(term->namespace_selector);
}

bool sched_term_reaches(const struct sched_term *term, const struct sched_model *model, const char *name,
                        size_t len)
{
    if (term->home)
        return term->home_len == len && !strncmp(term->home, name, len);
    size_t i;
    json_t *listed;
    json_array_foreach(term->namespaces, i, listed)
    {
        if (json_string_length(listed) == len && !strncmp(json_string_value(listed), name, len))
            return true;
    }
    return term->namespace_selector &&
           selector_matches_labels(term->namespace_selector, json_object_getn(model->namespaces, name, len));
}

bool sched_term_selects(const struct sched_term *term, const struct sched_model *model, const char *namespace,
                        size_t namespace_len, const json_t *labels)
{
    return term->selector && sched_term_reaches(term, model, namespace, namespace_len) &&
           selector_matches_labels(term->selector, labels);
}

void sched_term_find(struct sched_found *out, const struct sched_term *term, const struct sched_model *model)
{
    if (term->selector)
        sched_find_selected(out, model, term->label_selector, term->home, term->home_len);
}
