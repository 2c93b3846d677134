/*
 * Selects the pods that a node offers as candidates for rebalancing. Pure; objects are borrowed, and the
 * caller owns the results.
 */
#ifndef KATENA_REBALANCE_OFFER_PLAN_H
#define KATENA_REBALANCE_OFFER_PLAN_H

#include "controller/node/move_plan.h"
#include "validator/plan.h"

#define OFFER_LABEL "katena.io/plan" /* of a planned Move: the round */

struct offer_view {
    json_t *node, *pods;                /* this one, and its own */
    json_t *policies, *moves, *budgets; /* lists of all */
    int64_t now_us;
};

struct plan_amount offer_capacity(const json_t *node);
/* Whether a pod is on its way from the node or to it. */
bool offer_node_is_moving(const struct offer_view *view);
/* A Move for a pod that may be balanced now, without a name and a target; else NULL. */
json_t *offer_move(const struct offer_view *view, const json_t *pod);
/* The pods that have such a Move and are worth it, those that relieve the node most first. */
json_t *offer_candidates(const struct offer_view *view, const json_t *gauge);
/* Adds to a report those of them that have somewhere to go. */
void offer_fill(struct plan_report *report, const struct plan_round *round, const struct offer_view *view,
                const json_t *gauge, const json_t *candidates, const struct move_cluster *cluster);

#endif
