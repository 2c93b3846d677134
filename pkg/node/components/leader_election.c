/* Connects leader election (ComponentNetworks) to the state of the nodes. */
#include "node/components/components.h"

#include "base/mem.h"
#include "leader_election/component.h"
#include "ledger/ledger.h"
#include "ledger/quorum.h"
#include "server/server.h"
#include "validator/registry.h"

static json_t *describe_nodes(void *arg)
{
    struct ledger *ledger = ((const struct node_env *)arg)->ledger;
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

static json_t *directions(void *arg, const json_t *names)
{
    return api_server_directions(((const struct node_env *)arg)->api, names);
}

static int64_t reseated_us(void *arg)
{
    return ledger_reach(((const struct node_env *)arg)->ledger).reseated_us;
}

static void *start(const struct node_env *env)
{
    struct components_options options = {.client = node_env_client(env, COMPONENTS_USER, RIGHTS_OF_USER),
                                         .watch_client = env->reader,
                                         .peers = env->rpc,
                                         .blobs = env->blobs,
                                         .data_dir = env->data_dir,
                                         .node_name = env->node_name,
                                         .checkpoint_limit = env->options->checkpoint_limit,
                                         .nodes = describe_nodes,
                                         .directions = directions,
                                         .reseated_us = reseated_us,
                                         .arg = node_env_as_arg(env)};
    return components_start(&options);
}

static void stop(void *state)
{
    components_stop(state);
}

const struct node_component leader_election_component = {.start = start, .stop = stop};
