/* See offer_plan.h. */
#include "rebalance/offer_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/disruption_budget.h"
#include "helpers/move_policy.h"
#include "helpers/node_features.h"
#include "object/quantity.h"
#include "rebalance/moving_average.h"

#define TRIED_MAX 32 /* pods for which targets are sought in a round */

struct plan_amount offer_capacity(const json_t *node)
{
    const json_t *allocatable = json_at(node, "status", "allocatable");
    int64_t cpu, memory;
    if (!quantity_milli(json_str_or_empty(allocatable, "cpu"), &cpu) ||
        !quantity_value(json_str_or_empty(allocatable, "memory"), &memory))
        return (struct plan_amount){0};
    return (struct plan_amount){cpu, memory >> 20};
}

bool offer_node_is_moving(const struct offer_view *view)
{
    const json_t *name = json_at(view->node, "metadata", "name"), *move;
    size_t i;
    json_array_foreach(view->moves, i, move)
    {
        if (!move_ended(move) && (json_equal(name, json_at(move, "status", "from")) ||
                                  json_equal(name, json_at(move, "status", "to"))))
            return true;
    }
    return false;
}

/* One is under way, or a planned one has failed and would mostly do so again. */
static bool moves_hold_back(const json_t *moves, const json_t *pod)
{
    size_t i;
    const json_t *move;
    json_array_foreach(moves, i, move)
    {
        bool failed =
            kube_label(move, OFFER_LABEL) && !strcmp(json_str_or_empty(move, "status", "phase"), "Failed");
        if ((failed || !move_ended(move)) && !strcmp(kube_namespace(move), kube_namespace(pod)) &&
            !strcmp(json_str_or_empty(move, "spec", "pod"), kube_name(pod)))
            return true;
    }
    return false;
}

/* As for an eviction. */
static bool budgets_let_go(const json_t *all, const json_t *pod)
{
    json_auto_t *own = budgets_of(all, pod);
    const json_t *budget = json_array_get(own, 0);
    return !budget ||
           (json_array_size(own) == 1 && json_int_or(0, budget, "status", "disruptionsAllowed") > 0 &&
            json_int_or(0, budget, "status", "observedGeneration") >=
                json_int_or(0, budget, "metadata", "generation"));
}

json_t *offer_move(const struct offer_view *view, const json_t *pod)
{
    json_auto_t *policies = move_policies_of(view->policies, pod);
    int64_t since_us =
        kube_time(json_str(kube_condition(pod, "PodScheduled"), "lastTransitionTime")) ?: kube_created(pod);
    if (!move_policies_balance(policies, since_us, view->now_us) || !kube_pod_ready(pod) ||
        needs_volumes(pod) || moves_hold_back(view->moves, pod) || !budgets_let_go(view->budgets, pod))
        return NULL;
    struct move_terms terms = move_terms_of(policies, pod);
    enum move_mode mode = move_mode_named(terms.mode ?: "");
    json_auto_t *move =
        json_pack("{ss ss s{ss} s{ss ss ss}}", "apiVersion", "katena.io/v1alpha1", "kind", "Move", "metadata",
                  "namespace", kube_namespace(pod), "spec", "pod", kube_name(pod), "mode",
                  move_mode_name(mode), "connections", terms.connections);
    if (mode == MOVE_MODES || move_check(move, pod, view->node, NULL, &mode, NULL))
        return NULL;
    json_set_int(json_at(move, "spec"), "timeoutSeconds", move_fair_timeout_s(move, pod, view->node));
    return json_incref(move);
}

static int64_t relief_of(const json_t *gauge, const json_t *pod, struct plan_amount all,
                         struct plan_amount has)
{
    struct plan_amount own;
    if (!gauge_pod(gauge, kube_uid(pod), &own))
        return 0;
    return plan_load(all, has) -
           plan_load((struct plan_amount){all.cpu_milli - own.cpu_milli, all.memory_mib - own.memory_mib},
                     has);
}

json_t *offer_candidates(const struct offer_view *view, const json_t *gauge)
{
    struct plan_amount all = gauge_sum(gauge), has = offer_capacity(view->node);
    json_t *candidates = json_array(), *pod;
    size_t i;
    if (plan_load(all, has) <= PLAN_GAP)
        return candidates;
    json_array_foreach(view->pods, i, pod)
    {
        int64_t relief = relief_of(gauge, pod, all, has);
        json_auto_t *move = relief >= PLAN_RELIEF ? offer_move(view, pod) : NULL;
        if (!move || strlen(kube_uid(pod)) >= PLAN_UID_MAX)
            continue;
        size_t at = json_array_size(candidates);
        while (at && relief_of(gauge, json_array_get(candidates, at - 1), all, has) < relief)
            at--;
        json_array_insert(candidates, at, pod);
    }
    return candidates;
}

void offer_fill(struct plan_report *report, const struct plan_round *round, const struct offer_view *view,
                const json_t *gauge, const json_t *candidates, const struct move_cluster *cluster)
{
    for (size_t i = 0;
         i < json_array_size(candidates) && i < TRIED_MAX && report->offer_count < PLAN_OFFERS_MAX; i++) {
        const json_t *pod = json_array_get(candidates, i);
        json_auto_t *move = offer_move(view, pod), *targets = move_targets(move, pod, cluster);
        if (!json_object_size(targets))
            continue;
        struct plan_offer *offer = &report->offers[report->offer_count++];
        memcpy(offer->uid, kube_uid(pod), strlen(kube_uid(pod)) + 1);
        gauge_pod(gauge, offer->uid, &offer->uses);
        for (uint32_t place = 0; place < round->count; place++)
            if (json_object_get(targets, round->nodes[place]->name))
                plan_offer_allow(offer, place);
    }
}
