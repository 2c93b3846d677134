/*
 * Scores the nodes that fit (Kubernetes' score plugins); see decide.h. Integers only, each score from 0 to
 * 100, with the weights of Kubernetes: fewer untolerated PreferNoSchedule taints 3, preferred node affinity
 * 2, topology spread 2, inter-pod affinity 2, least allocated 1, balanced allocation 1, image locality 1. A
 * hash of pod and node breaks ties, so that the choice is the same everywhere and still spreads pods.
 */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/reputation.h"
#include "scheduler/images.h"

#include <string.h>

#define REPUTATION_PER_POINT 50 /* so the best reputation is worth 20 points */

/* The scores for what users ask of a pod's place. */
enum wish { WISH_TAINTS, WISH_NODE_AFFINITY, WISH_DEVICES, WISH_SPREADING, WISH_POD_AFFINITY, WISHES };

static int64_t untolerated_preferences(const struct sched_node *node, const json_t *pod)
{
    int64_t n = 0;
    size_t i, j;
    json_t *taint, *toleration;
    json_array_foreach(node->taints, i, taint)
    {
        if (strcmp(json_str_or_empty(taint, "effect"), "PreferNoSchedule") != 0)
            continue;
        bool tolerated = false;
        json_array_foreach(json_at(pod, "spec", "tolerations"), j, toleration) tolerated |=
            kube_tolerates(toleration, taint);
        n += !tolerated;
    }
    return n;
}

static int64_t preferred_weight(const struct sched_node *node, const json_t *preferences)
{
    int64_t sum = 0;
    size_t i;
    json_t *preference;
    json_array_foreach(preferences, i, preference)
    {
        if (sched_term_matches(node, json_object_get(preference, "preference")))
            sum += json_int_or(0, preference, "weight");
    }
    return sum;
}

/* What is taken, in parts of whole. */
static int64_t taken(int64_t requested, int64_t capacity, int64_t whole)
{
    if (capacity <= 0 || requested > capacity)
        return whole;
    /* Scaled down, so that no product of bytes overflows. */
    while (capacity > INT64_MAX / (2 * whole)) {
        capacity >>= 1;
        requested >>= 1;
    }
    return (requested * whole + capacity - 1) / capacity;
}

static int64_t least_allocated(const struct sched_node *node, const struct sched_pod *facts)
{
    int64_t cpu =
        taken(node->score_cpu_milli + facts->score_cpu_milli, node->allocatable.cpu_milli, SCHED_SCORE_MAX);
    int64_t memory =
        taken(node->score_memory + facts->score_memory, node->allocatable.memory, SCHED_SCORE_MAX);
    return (2 * SCHED_SCORE_MAX - cpu - memory) / 2;
}

/* Pods that ask for nothing balance nothing; by this they would crowd where others are out of balance. */
static int64_t balanced(const struct sched_node *node, const struct sched_pod *facts)
{
    enum { WHOLE = 100000 };
    const struct sched_resources *want = &facts->requests;
    if (want->cpu_milli == 0 && want->memory == 0)
        return 0;
    int64_t cpu = taken(node->requested.cpu_milli + want->cpu_milli, node->allocatable.cpu_milli, WHOLE);
    int64_t memory = taken(node->requested.memory + want->memory, node->allocatable.memory, WHOLE);
    int64_t deviation = (cpu > memory ? cpu - memory : memory - cpu) / 2;
    return (WHOLE - deviation) * SCHED_SCORE_MAX / WHOLE;
}

/* Adds weight * 100 for the highest value down to 0 for none; reverse: for the lowest. */
static void add_normalized(int64_t *scores, const int64_t *values, size_t n, int64_t weight, bool reverse)
{
    int64_t most = 0;
    for (size_t i = 0; i < n; i++)
        most = values[i] > most ? values[i] : most;
    if (most == 0)
        return;
    for (size_t i = 0; i < n; i++) {
        int64_t score = values[i] * SCHED_SCORE_MAX / most;
        scores[i] += weight * (reverse ? SCHED_SCORE_MAX - score : score);
    }
}

static uint64_t tie_break(uint64_t of_pod, const struct sched_node *node)
{
    uint64_t h = sched_digest_more(of_pod, node->name);
    h ^= h >> 33;
    h *= 0xff51afd7ed558ccdULL;
    return h ^ (h >> 33);
}

static size_t highest(const struct sched_pod *facts, const struct sched_node *const *nodes,
                      const int64_t *scores, size_t n)
{
    uint64_t of_pod = sched_digest_more(sched_digest(facts->uid), " "), least = tie_break(of_pod, nodes[0]);
    size_t best = 0;
    for (size_t i = 1; i < n; i++) {
        if (scores[i] < scores[best])
            continue;
        uint64_t tie = tie_break(of_pod, nodes[i]);
        if (scores[i] > scores[best] || tie < least) {
            best = i;
            least = tie;
        }
    }
    return best;
}

/* Reputation chooses only among the nodes that meet each wish as well as the best node without it. */
static void add_reputation(const struct sched_attempt *attempt, const struct sched_node *const *nodes,
                           int64_t *scores, const int64_t *wishes, size_t n)
{
    size_t best = highest(attempt->facts, nodes, scores, n);
    for (size_t i = 0; i < n; i++) {
        scores[i] = scores[i] * REPUTATION_PER_POINT +
                    json_int_or(REPUTATION_NEW_SCORE, attempt->model->preference, nodes[i]->name);
        for (size_t wish = 0; wish < WISHES; wish++)
            if (wishes[wish * n + i] < wishes[wish * n + best])
                scores[i] = INT64_MIN;
    }
}

const struct sched_node *sched_best(const struct sched_attempt *attempt,
                                    const struct sched_node *const *nodes, size_t n)
{
    if (n == 1)
        return nodes[0];
    const struct sched_pod *facts = attempt->facts;
    const json_t *preferences = json_at(attempt->pod, "spec", "affinity", "nodeAffinity",
                                        "preferredDuringSchedulingIgnoredDuringExecution");
    mem_auto int64_t *scores = mem_calloc(n, sizeof(*scores));
    mem_auto int64_t *taints = mem_calloc(n, sizeof(*taints));
    mem_auto int64_t *preferred = mem_calloc(n, sizeof(*preferred));
    mem_auto int64_t *shortfalls = mem_calloc(n, sizeof(*shortfalls));
    for (size_t i = 0; i < n; i++) {
        taints[i] = !nodes[i]->taints ? 0 : untolerated_preferences(nodes[i], attempt->pod);
        preferred[i] = preferred_weight(nodes[i], preferences);
        shortfalls[i] = sched_devices_shortfall(attempt->devices, nodes[i]);
        scores[i] = least_allocated(nodes[i], facts) + balanced(nodes[i], facts);
    }
    mem_auto int64_t *wishes = mem_calloc(WISHES * n, sizeof(*wishes)); /* one row for each */
    add_normalized(wishes + WISH_TAINTS * n, taints, n, 3, true);
    add_normalized(wishes + WISH_NODE_AFFINITY * n, preferred, n, 2, false);
    add_normalized(wishes + WISH_DEVICES * n, shortfalls, n, 2, true);
    sched_score_spreading(attempt, nodes, wishes + WISH_SPREADING * n, n);
    sched_score_affinity(attempt, nodes, wishes + WISH_POD_AFFINITY * n, n);
    for (size_t wish = 0; wish < WISHES; wish++)
        for (size_t i = 0; i < n; i++)
            scores[i] += wishes[wish * n + i];
    sched_images_score(attempt->model, attempt->pod, nodes, scores, n);
    if (attempt->model->preference)
        add_reputation(attempt, nodes, scores, wishes, n);
    return nodes[highest(facts, nodes, scores, n)];
}
