/*
 * Preemption: selects the pods to evict so that a pod of higher priority fits; see decide.h.
 *
 * For each node on which evictions could help, all pods of lower priority are removed from a copy of the
 * node. If the pod then fits, they are added back one by one as long as it still fits: first those protected
 * by a disruption budget, and within each group the most important first. The rest are the victims. The best
 * node is the one whose victims violate the fewest budgets, and then are the least important.
 */
#include "scheduler/decide_internal.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

/* The pods of lower priority, by node and then by importance. */
struct lesser {
    int priority;
    const struct sched_pod **pods;
    size_t count, cap;
};

struct candidate {
    const struct sched_node *node;
    const struct sched_pod **victims; /* most important first; owned */
    size_t count;
    size_t broken; /* victims that a budget would keep */
};

static bool collect(void *arg, const struct sched_pod *p)
{
    struct lesser *l = arg;
    if (p->priority >= l->priority)
        return true;
    if (l->count == l->cap) {
        l->cap = l->cap ? l->cap * 2 : 64;
        l->pods = mem_reallocarray(l->pods, l->cap, sizeof(struct sched_pod *));
    }
    l->pods[l->count++] = p;
    return true;
}

/* When a pod that has not started yet will have. */
static int64_t start_of(const struct sched_pod *p)
{
    return p->started_us ? p->started_us : INT64_MAX;
}

/* Of equal priority, those that run longest are more important. */
static int compare_importance(const void *x, const void *y)
{
    const struct sched_pod *a = *(const struct sched_pod *const *)x, *b = *(const struct sched_pod *const *)y;
    int order = strcmp(a->node, b->node);
    if (order)
        return order;
    if (a->priority != b->priority)
        return a->priority > b->priority ? -1 : 1;
    if (start_of(a) != start_of(b))
        return start_of(a) < start_of(b) ? -1 : 1;
    return strcmp(a->key, b->key);
}

/* The part of the lesser pods that is on a node. */
static size_t pods_on(const struct lesser *l, const struct sched_node *node,
                      const struct sched_pod *const **first)
{
    size_t low = 0, high = l->count;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (strcmp(l->pods[mid]->node, node->name) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    *first = l->pods + low;
    while (high < l->count && !strcmp(l->pods[high]->node, node->name))
        high++;
    return high - low;
}

static void move(const struct sched_attempt *a, struct sched_node *trial, const struct sched_pod *p, int sign)
{
    sched_node_account(trial, p, sign);
    sched_topology_account(a->topology, p, trial, sign);
    sched_claims_account(a->claims, p, sign);
}

/* Puts those of one kind back as long as the pod fits; goes tells of the others. */
static void bring_back(const struct sched_attempt *a, struct sched_node *trial,
                       const struct sched_pod *const *pods, size_t n, const bool *broken, bool kind,
                       bool *goes)
{
    json_auto_t *unused = json_object();
    for (size_t i = 0; i < n; i++) {
        if (broken[i] != kind)
            continue;
        move(a, trial, pods[i], 1);
        goes[i] = sched_fit(a, trial, unused) != SCHED_FITS;
        if (goes[i])
            move(a, trial, pods[i], -1);
    }
}

static void pick_victims(struct candidate *out, const struct sched_attempt *a, struct sched_node *trial,
                         const struct sched_pod *const *pods, size_t n)
{
    mem_auto bool *broken = sched_budgets_broken(a->model, pods, n);
    mem_auto bool *goes = mem_calloc(n, sizeof(*goes));
    bring_back(a, trial, pods, n, broken, true, goes);
    bring_back(a, trial, pods, n, broken, false, goes);
    for (size_t i = 0; i < n; i++) {
        if (!goes[i])
            continue;
        out->victims[out->count++] = pods[i];
        out->broken += broken[i];
    }
}

/* False, with the reasons counted, when it would not help if all of them went. */
static bool choose_victims(struct candidate *out, const struct sched_attempt *a,
                           const struct sched_node *node, const struct sched_pod *const *pods, size_t n,
                           json_t *reasons)
{
    struct sched_node *trial = sched_node_trial(node);
    *out = (struct candidate){.node = node, .victims = mem_calloc(n, sizeof(struct sched_pod *))};
    for (size_t i = 0; i < n; i++)
        move(a, trial, pods[i], -1);
    bool helps = sched_fit(a, trial, reasons) == SCHED_FITS;
    if (helps)
        pick_victims(out, a, trial, pods, n);
    const struct sched_pod *const *away = helps ? out->victims : pods;
    for (size_t i = helps ? out->count : n; i > 0; i--)
        move(a, trial, away[i - 1], 1);
    sched_node_free(trial);
    return out->count > 0;
}

static int64_t sum_of_priorities(const struct candidate *c)
{
    int64_t sum = 0; /* of numbers above zero, so that one victim more is never better */
    for (size_t i = 0; i < c->count; i++)
        sum += (int64_t)c->victims[i]->priority + INT32_MAX + 1;
    return sum;
}

/* When the first of the most important victims started. */
static int64_t earliest_start(const struct candidate *c)
{
    int64_t earliest = INT64_MAX;
    for (size_t i = 0; i < c->count && c->victims[i]->priority == c->victims[0]->priority; i++)
        earliest = start_of(c->victims[i]) < earliest ? start_of(c->victims[i]) : earliest;
    return earliest;
}

static bool is_better(const struct candidate *a, const struct candidate *b)
{
    if (a->broken != b->broken)
        return a->broken < b->broken;
    if (a->victims[0]->priority != b->victims[0]->priority)
        return a->victims[0]->priority < b->victims[0]->priority;
    if (sum_of_priorities(a) != sum_of_priorities(b))
        return sum_of_priorities(a) < sum_of_priorities(b);
    if (a->count != b->count)
        return a->count < b->count;
    return earliest_start(a) > earliest_start(b);
}

/* Why the pod may not drive out others, or not now; NULL: it may. */
static const char *ineligible(const struct sched_attempt *a, const struct lesser *l,
                              const enum sched_fit *fits)
{
    if (!strcmp(json_str_or_empty(a->pod, "spec", "preemptionPolicy"), "Never"))
        return "not eligible due to preemptionPolicy=Never.";
    const char *name = json_str_or_empty(a->pod, "status", "nominatedNodeName");
    for (size_t i = 0; i < a->model->node_count; i++) {
        const struct sched_pod *const *pods;
        if (strcmp(a->model->nodes[i]->name, name) != 0 || fits[i] == SCHED_UNFIT)
            continue;
        for (size_t n = pods_on(l, a->model->nodes[i], &pods); n > 0; n--) {
            if (pods[n - 1]->preempted)
                return "not eligible due to a terminating pod on the nominated node.";
        }
    }
    return NULL;
}

static void find_best(struct candidate *best, const struct sched_attempt *a, const struct lesser *l,
                      const enum sched_fit *fits, json_t *reasons)
{
    for (size_t i = 0; i < a->model->node_count; i++) {
        const struct sched_pod *const *pods;
        struct candidate c;
        size_t n = pods_on(l, a->model->nodes[i], &pods);
        if (fits[i] != SCHED_FULL) {
            sched_count_reason(reasons, "Preemption is not helpful for scheduling");
        } else if (n == 0) {
            sched_count_reason(reasons, "No preemption victims found for incoming pod");
        } else if (choose_victims(&c, a, a->model->nodes[i], pods, n, reasons) &&
                   (!best->count || is_better(&c, best))) {
            free(best->victims);
            *best = c;
        } else {
            free(c.victims);
        }
    }
}

static bool others_could_help(const struct sched_attempt *a, const enum sched_fit *fits)
{
    for (size_t i = 0; i < a->model->node_count; i++) {
        if (fits[i] == SCHED_FULL)
            return true;
    }
    return false;
}

char *sched_preempt(struct sched_decision *out, const struct sched_attempt *a, const enum sched_fit *fits)
{
    struct lesser l = {.priority = a->facts->priority};
    if (l.priority > a->model->priority_floor && others_could_help(a, fits))
        sched_model_each_pod(a->model, collect, &l);
    if (l.count)
        qsort(l.pods, l.count, sizeof(struct sched_pod *), compare_importance);
    const char *why_not = ineligible(a, &l, fits);
    struct candidate best = {0};
    json_auto_t *reasons = json_object();
    if (!why_not)
        find_best(&best, a, &l, fits, reasons);
    free(l.pods);
    if (why_not)
        return mem_strdup(why_not);
    if (best.count) {
        out->nominated = best.node->name;
        out->victims = best.victims;
        out->victim_count = best.count;
        return NULL;
    }
    out->nominated = "";
    struct buf text = BUF_INIT;
    sched_append_reasons(&text, reasons, a->model->node_count);
    return buf_steal(&text);
}
