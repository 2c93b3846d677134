/* Starts the scoring of nodes, and provides it with the members of the cluster. */
#include "node/node_internal.h"

#include "base/mem.h"
#include "ledger/ledger.h"
#include "reputation/scorer.h"
#include "validator/registry.h"

static json_t *describe_members(void *ledger)
{
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    json_t *members = json_object();
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        json_object_set_new(members, all[i].name, json_boolean(all[i].live || all[i].self));
    return members;
}

void node_start_reputation(struct node *node)
{
    node->scorer = scorer_start(
        &(struct scorer_options){node->controller_client, node->scheduler, describe_members, node->ledger});
}

void node_stop_reputation(struct node *node)
{
    scorer_stop(node->scorer);
}
