/* Starts and stops rebalancing (the descheduler), and passes it its dependencies. */
#include "node/node_internal.h"

#include "rebalance/rebalance.h"

void node_start_balance(struct node *node)
{
    node->balance = rebalance_start(
        &(struct rebalance_options){.reader = node->controller_client,
                                    .writer = node_client(node, REBALANCE_USER, RIGHTS_OF_USER),
                                    .ledger = node->ledger,
                                    .peers = node->neighbours,
                                    .kubelet_ops = &node->kubelet_ops,
                                    .kubelet = node->kubelet_context,
                                    .data_dir = node->data_dir,
                                    .node_name = node->name});
}

void node_stop_balance(struct node *node)
{
    rebalance_stop(node->balance);
}
