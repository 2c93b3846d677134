/*
 * The filters that depend on existing pods: topology spread, affinity and anti-affinity; see decide.h. One
 * pass over the relevant pods counts, for each rule of the new pod, the selected pods per value of its
 * topology key, and records where each of their rules against the new pod applies. Then each node is checked
 * by its labels. A pod can later be added to or removed from the counts, which is how preempt.c simulates
 * evictions.
 */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"

enum rule_type { RULE_SPREAD, RULE_AFFINITY, RULE_ANTI_AFFINITY };

struct rule {
    enum rule_type type;
    struct sched_term term;
    struct sched_tally pods;
    int64_t total;
    bool self; /* it selects the new pod, too */
    /* Of spreading: */
    int64_t max_skew, min_domains;
    bool any_node;       /* nodeAffinityPolicy: Ignore */
    bool tolerated_only; /* nodeTaintsPolicy: Honor */
    bool *counted;       /* for each value: some node with it is looked at */
    int64_t least;       /* the fewest pods at one of these */
    bool least_known;
};

struct sched_topology {
    const struct sched_model *model;
    const json_t *pod, *labels;
    const struct sched_choice *choice;
    const char *namespace;
    struct rule *rules; /* spreading, affinity, anti-affinity: the order in which they are told */
    size_t count;
    struct sched_tallies forbidden; /* the pods whose rules keep it away */
};

static void add_rule(struct sched_topology *t, enum rule_type type, const json_t *term)
{
    t->rules = mem_reallocarray(t->rules, t->count + 1, sizeof(*t->rules));
    struct rule *rule = &t->rules[t->count++];
    *rule = (struct rule){.type = type,
                          .max_skew = json_int_or(1, term, "maxSkew"),
                          .min_domains = json_int_or(1, term, "minDomains"),
                          .any_node = !strcmp(json_str_or_empty(term, "nodeAffinityPolicy"), "Ignore"),
                          .tolerated_only = !strcmp(json_str_or_empty(term, "nodeTaintsPolicy"), "Honor")};
    sched_term_load(&rule->term, term, t->namespace, strlen(t->namespace));
    rule->pods = sched_tally_of(t->model, rule->term.key);
    rule->self = sched_term_selects(&rule->term, t->model, t->namespace, strlen(t->namespace), t->labels);
}

static void add_rules(struct sched_topology *t, enum rule_type type, const json_t *terms)
{
    size_t i;
    json_t *term;
    json_array_foreach(terms, i, term)
    {
        if (type != RULE_SPREAD || !strcmp(json_str_or_empty(term, "whenUnsatisfiable"), "DoNotSchedule"))
            add_rule(t, type, term);
    }
}

/* Whether spreading looks at the node at all: it has every topology key, and the pod could go there. */
static bool node_is_domain(const struct sched_topology *t, const struct rule *rule,
                           const struct sched_node *node)
{
    for (size_t i = 0; i < t->count && t->rules[i].type == RULE_SPREAD; i++) {
        if (!sched_tally_at(&t->rules[i].pods, node))
            return false;
    }
    return (rule->any_node || sched_choice_takes(t->choice, node)) &&
           (!rule->tolerated_only || sched_tolerates(node, t->pod));
}

/* Values that no pod is at count too, as the least. */
static void add_domains(struct sched_topology *t)
{
    for (size_t i = 0; i < t->count && t->rules[i].type == RULE_SPREAD; i++) {
        struct rule *rule = &t->rules[i];
        const int32_t *domains = rule->pods.domains->of_node;
        rule->counted = mem_calloc(rule->pods.count, sizeof(*rule->counted));
        for (size_t n = 0; domains && n < t->model->node_count; n++) {
            if (domains[n] != SCHED_NO_DOMAIN && !rule->counted[domains[n]])
                rule->counted[domains[n]] = node_is_domain(t, rule, t->model->nodes[n]);
        }
    }
}

static bool rule_selects(const struct sched_topology *t, const struct rule *rule, const struct sched_pod *p)
{
    return sched_term_selects(&rule->term, t->model, p->key, p->namespace_len, p->labels);
}

/* To be near others means to be near those that all terms of the affinity select. */
static bool is_companion(const struct sched_topology *t, const struct sched_pod *p)
{
    for (size_t i = 0; i < t->count; i++) {
        if (t->rules[i].type == RULE_AFFINITY && !rule_selects(t, &t->rules[i], p))
            return false;
    }
    return true;
}

static void account_rule(struct sched_topology *t, struct rule *rule, const struct sched_pod *p,
                         const struct sched_node *node, int sign)
{
    int64_t *pods = sched_tally_at(&rule->pods, node);
    if (!pods || !rule_selects(t, rule, p))
        return;
    if (rule->type == RULE_SPREAD && (p->deleting || !node_is_domain(t, rule, node)))
        return;
    if (rule->type == RULE_AFFINITY && !is_companion(t, p))
        return;
    *pods += sign;
    rule->total += sign;
    rule->least_known = false;
}

/* What a pod forbids to the new one. */
static void account_forbidden(struct sched_topology *t, const struct sched_pod *p,
                              const struct sched_node *node, int sign)
{
    size_t i;
    json_t *term;
    json_array_foreach(json_at(p->affinity, "podAntiAffinity", REQUIRED), i, term)
    {
        struct sched_term theirs;
        sched_term_load(&theirs, term, p->key, p->namespace_len);
        if (sched_term_selects(&theirs, t->model, t->namespace, strlen(t->namespace), t->labels))
            sched_tallies_add(&t->forbidden, t->model, theirs.key, node, sign);
        sched_term_free(&theirs);
    }
}

void sched_topology_account(struct sched_topology *t, const struct sched_pod *p,
                            const struct sched_node *node, int sign)
{
    for (size_t i = 0; i < t->count; i++)
        account_rule(t, &t->rules[i], p, node, sign);
    if (p->affinity)
        account_forbidden(t, p, node, sign);
}

static void count_pod(void *arg, struct sched_pod *p)
{
    if (p->at)
        sched_topology_account(arg, p, p->at, 1);
}

static void count_pods(struct sched_topology *t)
{
    struct sched_found found = {0};
    for (size_t i = 0; i < t->count; i++)
        sched_term_find(&found, &t->rules[i].term, t->model);
    sched_find_concerned(&found, t->model, t->labels);
    sched_found_visit(&found, count_pod, t);
}

struct sched_topology *sched_topology_new(const struct sched_attempt *attempt)
{
    const json_t *pod = attempt->pod;
    struct sched_topology *t = mem_alloc(sizeof(*t));
    *t = (struct sched_topology){.model = attempt->model,
                                 .pod = pod,
                                 .labels = attempt->facts->labels,
                                 .choice = &attempt->choice,
                                 .namespace = kube_namespace(pod)};
    add_rules(t, RULE_SPREAD, json_at(pod, "spec", "topologySpreadConstraints"));
    add_rules(t, RULE_AFFINITY, json_at(pod, "spec", "affinity", "podAffinity", REQUIRED));
    add_rules(t, RULE_ANTI_AFFINITY, json_at(pod, "spec", "affinity", "podAntiAffinity", REQUIRED));
    add_domains(t);
    count_pods(t);
    return t;
}

void sched_topology_free(struct sched_topology *t)
{
    for (size_t i = 0; i < t->count; i++) {
        sched_term_free(&t->rules[i].term);
        free(t->rules[i].pods.sums);
        free(t->rules[i].counted);
    }
    sched_tallies_free(&t->forbidden);
    free(t->rules);
    free(t);
}

/* The pods at the least loaded value; none as long as there are fewer values than asked for. */
static int64_t least_of(struct rule *rule)
{
    if (rule->least_known)
        return rule->least;
    rule->least = INT64_MAX;
    int64_t domains = 0;
    for (size_t i = 0; i < rule->pods.count; i++) {
        domains += rule->counted[i];
        if (rule->counted[i] && rule->pods.sums[i] < rule->least)
            rule->least = rule->pods.sums[i];
    }
    if (domains < rule->min_domains)
        rule->least = 0;
    rule->least_known = true;
    return rule->least;
}

/* The first pod of a group that wants to be together has none to join. */
static bool is_first_of_group(const struct sched_topology *t)
{
    for (size_t i = 0; i < t->count; i++) {
        const struct rule *rule = &t->rules[i];
        if (rule->type == RULE_AFFINITY && (!rule->self || rule->total > 0))
            return false;
    }
    return true;
}

const char *sched_topology_refuses(struct sched_topology *t, const struct sched_node *node, bool *resolvable)
{
    for (size_t i = 0; i < t->count; i++) {
        struct rule *rule = &t->rules[i];
        const int64_t *value = sched_tally_at(&rule->pods, node);
        int64_t pods = value ? *value : 0;
        *resolvable = value && rule->type != RULE_AFFINITY;
        switch (rule->type) {
        case RULE_SPREAD:
            if (!value)
                return "node(s) didn't match pod topology spread constraints (missing required label)";
            if (pods + rule->self - least_of(rule) > rule->max_skew)
                return "node(s) didn't match pod topology spread constraints";
            break;
        case RULE_AFFINITY:
            if (!value || (pods == 0 && !is_first_of_group(t)))
                return "node(s) didn't match pod affinity rules";
            break;
        case RULE_ANTI_AFFINITY:
            if (pods > 0)
                return "node(s) didn't match pod anti-affinity rules";
            break;
        }
    }
    *resolvable = true;
    return sched_tallies_sum(&t->forbidden, node) > 0
               ? "node(s) didn't satisfy existing pods anti-affinity rules"
               : NULL;
}
