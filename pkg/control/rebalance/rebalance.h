/*
 * Balancing (docs/workloads/rebalancing.md): pods go from busy nodes to idle ones, by a plan in the chain
 * (validator/plan.h). Until a MovePolicy asks for it, this is one watch.
 *
 *     survey.c     what this node's pods use, and its report       moving_average.c, offer_plan.c
 *     producer.c   asks for all reports, and writes the plan       gather.c, overlay.c
 *     evict.c     makes Moves of what a plan takes from this node
 */
#ifndef KATENA_BALANCE_BALANCE_H
#define KATENA_BALANCE_BALANCE_H

#include "blob/peer_rpc.h"
#include "client/client.h"
#include "client/kubelet_ops.h"
#include "ledger/ledger.h"

#define BALANCE_USER "system:kube-balance"

/* All is borrowed until the stop. */
struct balance_options {
    struct client *reader; /* may list and watch everything, and has a dispatcher anyway */
    struct client *writer; /* BALANCE_USER */
    struct ledger *ledger;
    struct neighbours *neighbours;
    const struct api_kubelet_ops *kubelet_ops;
    void *kubelet; /* NULL: this node runs no pods */
    const char *data_dir, *node_name;
};

struct balance *balance_start(const struct balance_options *options);
void balance_stop(struct balance *b); /* after neighbours_interrupt */

#endif
