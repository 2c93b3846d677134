/*
 * Scores for preferred topology spread and inter-pod affinity; see decide.h.
 *
 * Topology spread: the pods that a constraint selects are counted per value of its topology key, and fewer is
 * better. A constraint over a few large zones weighs less than one over many hosts, by the logarithm of the
 * number of values. If a pod has no constraints, the pods of its controller are spread over hosts and zones.
 *
 * Affinity: each preferred term adds its weight to, or subtracts it from, a value of its topology key. The
 * terms of other pods count as well as the pod's own.
 */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define WEIGHT 2
#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"
#define PREFERRED "preferredDuringSchedulingIgnoredDuringExecution"

/* ---- spreading ---- */

struct wish {
    struct sched_term term;
    int64_t max_skew;
    struct sched_tally pods;
    int64_t weight; /* of each, in parts of 1024 */
};

struct spreading {
    const struct sched_attempt *attempt;
    const char *namespace;
    struct wish *wishes;
    size_t count;
    bool by_controller; /* no constraints: the pods of the same controller are selected */
};

static void add_wish(struct spreading *s, const json_t *constraint)
{
    s->wishes = mem_reallocarray(s->wishes, s->count + 1, sizeof(*s->wishes));
    struct wish *wish = &s->wishes[s->count++];
    *wish = (struct wish){.max_skew = json_int_or(1, constraint, "maxSkew")};
    sched_term_load(&wish->term, constraint, s->namespace, strlen(s->namespace));
    wish->pods = sched_tally_of(s->attempt->model, wish->term.key);
}

/* What Kubernetes spreads by where a pod says nothing. */
static json_t *default_constraints(void)
{
    return json_pack("[{ss si} {ss si}]", "topologyKey", "kubernetes.io/hostname", "maxSkew", 3,
                     "topologyKey", "topology.kubernetes.io/zone", "maxSkew", 5);
}

static void add_wishes(struct spreading *s, const json_t *constraints)
{
    size_t i;
    json_t *constraint;
    json_array_foreach(constraints, i, constraint)
    {
        if (s->by_controller || !strcmp(json_str_or_empty(constraint, "whenUnsatisfiable"), "ScheduleAnyway"))
            add_wish(s, constraint);
    }
}

/* Constraints of the pod's own hold for nodes that have all their keys. */
static bool is_judged(const struct spreading *s, const struct sched_node *node)
{
    for (size_t i = 0; !s->by_controller && i < s->count; i++) {
        if (!sched_tally_at(&s->wishes[i].pods, node))
            return false;
    }
    return true;
}

static bool is_sibling(const struct spreading *s, const struct wish *wish, const struct sched_pod *p)
{
    if (s->by_controller)
        return p->controller == s->attempt->facts->controller;
    return sched_term_selects(&wish->term, s->attempt->model, p->key, p->namespace_len, p->labels);
}

static void count_sibling(void *arg, struct sched_pod *p)
{
    struct spreading *s = arg;
    if (p->deleting || !p->at || !is_judged(s, p->at))
        return;
    for (size_t i = 0; i < s->count; i++) {
        int64_t *pods = sched_tally_at(&s->wishes[i].pods, p->at);
        if (pods && is_sibling(s, &s->wishes[i], p))
            ++*pods;
    }
}

static void count_siblings(struct spreading *s)
{
    struct sched_found found = {0};
    if (s->by_controller)
        sched_find_siblings(&found, s->attempt->model, s->attempt->facts->controller);
    for (size_t i = 0; !s->by_controller && i < s->count; i++)
        sched_term_find(&found, &s->wishes[i].term, s->attempt->model);
    sched_found_visit(&found, count_sibling, s);
}

/* The natural logarithm of n > 0 in parts of 1024. */
static int64_t log_1024(uint64_t n)
{
    int64_t whole = 63 - __builtin_clzll(n);
    uint64_t mantissa = whole > 30 ? n >> (whole - 30) : n << (30 - whole); /* 1 to 2, in parts of 2^30 */
    int64_t log2 = whole * 1024;
    for (int64_t bit = 512; bit; bit >>= 1) {
        mantissa = mantissa * mantissa >> 30;
        if (mantissa >> 31) {
            log2 += bit;
            mantissa >>= 1;
        }
    }
    return log2 * 710 / 1024; /* ln 2 */
}

/* By how many values the nodes that fit have. */
static void weigh(const struct spreading *s, struct wish *wish, const struct sched_node *const *nodes,
                  size_t n)
{
    mem_auto bool *seen = mem_calloc(wish->pods.count, sizeof(*seen));
    uint64_t values = 0;
    for (size_t i = 0; i < n; i++) {
        int32_t domain = sched_domain(wish->pods.domains, nodes[i]);
        if (domain == SCHED_NO_DOMAIN || seen[domain] || !is_judged(s, nodes[i]))
            continue;
        seen[domain] = true;
        values++;
    }
    wish->weight = log_1024(values + 2);
}

static int64_t crowding(const struct spreading *s, const struct sched_node *node)
{
    int64_t sum = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct wish *wish = &s->wishes[i];
        const int64_t *pods = sched_tally_at(&wish->pods, node);
        if (pods)
            sum += *pods * wish->weight + (wish->max_skew - 1) * 1024;
    }
    return (sum + 512) / 1024;
}

static void score_crowding(const struct spreading *s, const struct sched_node *const *nodes, int64_t *scores,
                           size_t n)
{
    int64_t least = INT64_MAX, most = 0;
    mem_auto int64_t *values = mem_calloc(n, sizeof(*values));
    for (size_t i = 0; i < n; i++) {
        values[i] = is_judged(s, nodes[i]) ? crowding(s, nodes[i]) : -1;
        least = values[i] >= 0 && values[i] < least ? values[i] : least;
        most = values[i] > most ? values[i] : most;
    }
    for (size_t i = 0; i < n; i++) {
        if (values[i] >= 0)
            scores[i] +=
                WEIGHT * (most ? SCHED_SCORE_MAX * (most + least - values[i]) / most : SCHED_SCORE_MAX);
    }
}

void sched_score_spreading(const struct sched_attempt *attempt, const struct sched_node *const *nodes,
                           int64_t *scores, size_t n)
{
    const json_t *own = json_at(attempt->pod, "spec", "topologySpreadConstraints");
    struct spreading s = {.attempt = attempt, .namespace = kube_namespace(attempt->pod)};
    s.by_controller = json_array_size(own) == 0;
    if (s.by_controller && !attempt->facts->controller)
        return;
    json_auto_t *defaults = s.by_controller ? default_constraints() : NULL;
    add_wishes(&s, s.by_controller ? defaults : own);
    for (size_t w = 0; w < s.count; w++)
        weigh(&s, &s.wishes[w], nodes, n);
    if (s.count) {
        count_siblings(&s);
        score_crowding(&s, nodes, scores, n);
    }
    for (size_t w = 0; w < s.count; w++) {
        sched_term_free(&s.wishes[w].term);
        free(s.wishes[w].pods.sums);
    }
    free(s.wishes);
}

/* ---- affinity ---- */

/* A wish of the new pod. */
struct preference {
    struct sched_term term;
    int64_t weight; /* below zero: to be apart */
};

struct affinity {
    const struct sched_attempt *attempt;
    const char *namespace;
    const json_t *labels; /* of the new pod */
    struct preference *own;
    size_t own_count;
    struct sched_tallies weights;
};

static void load_own(struct affinity *a, const char *kind, int64_t sign)
{
    size_t i;
    json_t *wish;
    json_array_foreach(json_at(a->attempt->pod, "spec", "affinity", kind, PREFERRED), i, wish)
    {
        a->own = mem_reallocarray(a->own, a->own_count + 1, sizeof(*a->own));
        struct preference *own = &a->own[a->own_count++];
        own->weight = sign * json_int_or(0, wish, "weight");
        sched_term_load(&own->term, json_object_get(wish, "podAffinityTerm"), a->namespace,
                        strlen(a->namespace));
    }
}

static void note_own(struct affinity *a, const struct sched_pod *p)
{
    const struct sched_model *model = a->attempt->model;
    for (size_t i = 0; i < a->own_count; i++) {
        const struct sched_term *term = &a->own[i].term;
        if (sched_term_selects(term, model, p->key, p->namespace_len, p->labels))
            sched_tallies_add(&a->weights, model, term->key, p->at, a->own[i].weight);
    }
}

/* What p wishes, if it is about the new pod. */
static void note_term(struct affinity *a, const struct sched_pod *p, const json_t *term, int64_t weight)
{
    struct sched_term theirs;
    sched_term_load(&theirs, term, p->key, p->namespace_len);
    if (sched_term_selects(&theirs, a->attempt->model, a->namespace, strlen(a->namespace), a->labels))
        sched_tallies_add(&a->weights, a->attempt->model, theirs.key, p->at, weight);
    sched_term_free(&theirs);
}

static void note_theirs(struct affinity *a, const struct sched_pod *p, const char *kind, int64_t sign)
{
    size_t i;
    json_t *wish;
    json_array_foreach(json_at(p->affinity, kind, PREFERRED), i, wish)
        note_term(a, p, json_object_get(wish, "podAffinityTerm"), sign * json_int_or(0, wish, "weight"));
    if (sign < 0)
        return; /* what they forbid has been looked at */
    json_array_foreach(json_at(p->affinity, kind, REQUIRED), i, wish) note_term(a, p, wish, 1);
}

static void note_pod(void *arg, struct sched_pod *p)
{
    struct affinity *a = arg;
    if (!p->at)
        return;
    note_own(a, p);
    note_theirs(a, p, "podAffinity", 1);
    note_theirs(a, p, "podAntiAffinity", -1);
}

static void note_pods(struct affinity *a)
{
    struct sched_found found = {0};
    for (size_t i = 0; i < a->own_count; i++)
        sched_term_find(&found, &a->own[i].term, a->attempt->model);
    sched_find_concerned(&found, a->attempt->model, a->labels);
    sched_found_visit(&found, note_pod, a);
}

void sched_score_affinity(const struct sched_attempt *attempt, const struct sched_node *const *nodes,
                          int64_t *scores, size_t n)
{
    struct affinity a = {.attempt = attempt,
                         .namespace = kube_namespace(attempt->pod),
                         .labels = json_at(attempt->pod, "metadata", "labels")};
    load_own(&a, "podAffinity", 1);
    load_own(&a, "podAntiAffinity", -1);
    note_pods(&a);
    mem_auto int64_t *values = mem_calloc(n, sizeof(*values));
    int64_t least = INT64_MAX, most = INT64_MIN;
    for (size_t i = 0; i < n; i++) {
        values[i] = sched_tallies_sum(&a.weights, nodes[i]);
        least = values[i] < least ? values[i] : least;
        most = values[i] > most ? values[i] : most;
    }
    for (size_t i = 0; i < n && most > least; i++)
        scores[i] += WEIGHT * (SCHED_SCORE_MAX * (values[i] - least) / (most - least));
    for (size_t i = 0; i < a.own_count; i++)
        sched_term_free(&a.own[i].term);
    free(a.own);
    sched_tallies_free(&a.weights);
}
