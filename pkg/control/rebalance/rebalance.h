/*
 * Rebalancing, like a descheduler (docs/workloads/rebalancing.md): live-migrates pods from busy nodes to idle
 * ones, following a plan in the chain (validator/plan.h). Until a MovePolicy enables it, only one watch runs.
 *
 *     survey.c     measures this node's pods, and builds its report    moving_average.c, offer_plan.c
 *     producer.c   collects all reports, and writes the plan           gather.c, overlay.c
 *     evict.c      creates Moves for the pods that leave this node
 */
#ifndef KATENA_REBALANCE_H
#define KATENA_REBALANCE_H

#include "client/node_component.h"

#define REBALANCE_USER "system:kube-balance"

extern const struct node_component rebalancing_component;

#endif
