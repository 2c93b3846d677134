/* Starts and stops rebalancing (the descheduler), and passes it its dependencies. */
#include "node/node_internal.h"

#include "rebalance/rebalance.h"
#include "request/local.h"

void node_start_balance(struct node *node)
{
    static const char *const groups[] = {"system:authenticated"};
    node->balance_client = api_local_client(node->api, REBALANCE_USER, groups, 1);
    node->balance = rebalance_start(&(struct rebalance_options){.reader = node->controller_client,
                                                                .writer = node->balance_client,
                                                                .ledger = node->ledger,
                                                                .peers = node->neighbours,
                                                                .kubelet_ops = &node->kubelet_ops,
                                                                .kubelet = node->kubelet,
                                                                .data_dir = node->data_dir,
                                                                .node_name = node->name});
}

void node_stop_balance(struct node *node)
{
    if (!node->balance)
        return;
    rebalance_stop(node->balance);
    api_local_client_free(node->balance_client);
}
