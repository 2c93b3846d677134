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

#include "blob/peer_rpc.h"
#include "client/client.h"
#include "client/kubelet_ops.h"
#include "ledger/ledger.h"

#define REBALANCE_USER "system:kube-balance"

/* All is borrowed until the stop. */
struct rebalance_options {
    struct client *reader; /* may list and watch everything, and has a dispatcher anyway */
    struct client *writer; /* REBALANCE_USER */
    struct ledger *ledger;
    struct peer_rpc *peers;
    const struct api_kubelet_ops *kubelet_ops;
    void *kubelet; /* NULL: this node runs no pods */
    const char *data_dir, *node_name;
};

struct rebalance *rebalance_start(const struct rebalance_options *options);
void rebalance_stop(struct rebalance *b); /* after peer_rpc_interrupt */

#endif
