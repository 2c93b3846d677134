/* Starts leader election (ComponentNetworks), and provides it with the state of the nodes. */
#include "node/node_internal.h"

#include "base/mem.h"
#include "leader_election/component.h"
#include "ledger/ledger.h"
#include "ledger/quorum.h"
#include "validator/registry.h"

static json_t *describe_nodes(void *node)
{
    struct ledger *ledger = ((struct node *)node)->ledger;
    const struct ledger_kind kind = {component_networks.group, component_networks.resource};
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    json_t *nodes = json_object();
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        json_object_set_new(nodes, all[i].name,
                            json_pack("{sb sb sb sb}", "live", all[i].live || all[i].self, "givenUp",
                                      all[i].self && all[i].given_up, "votes", all[i].acting, "serves",
                                      all[i].self || !ledger_node_lacks(ledger, all[i].name, &kind)));
    return nodes;
}

static json_t *directions(void *node, const json_t *names)
{
    return api_server_directions(((struct node *)node)->api, names);
}

static int64_t reseated_us(void *node)
{
    return ledger_reach(((struct node *)node)->ledger).reseated_us;
}

void node_start_leader_election(struct node *node)
{
    struct components_options options = {.client = node_client(node, COMPONENTS_USER, RIGHTS_OF_USER),
                                         .watch_client = node->controller_client,
                                         .peers = node->neighbours,
                                         .blobs = node->blobs,
                                         .data_dir = node->data_dir,
                                         .node_name = node->name,
                                         .checkpoint_limit = node->options.checkpoint_limit,
                                         .nodes = describe_nodes,
                                         .directions = directions,
                                         .reseated_us = reseated_us,
                                         .arg = node};
    node->leader_election = components_start(&options);
}

void node_stop_leader_election(struct node *node)
{
    components_stop(node->leader_election);
}
