/* Starts the scoring of nodes, and provides it with the members of the cluster. */
#include "node/node_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "helpers/reputation.h"
#include "ledger/ledger.h"
#include "reputation/scorer.h"
#include "validator/registry.h"

static json_t *describe_members(void *ledger)
{
    mem_auto struct ledger_validator *all = mem_calloc(REGISTRY_MAX, sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    json_t *members = json_object();
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++) {
        char key[REPUTATION_KEY_DIGITS + 1];
        hex_encode(key, all[i].key, REPUTATION_KEY_DIGITS / 2);
        json_object_set_new(members, all[i].name,
                            json_pack("{ss sb}", "key", key, "reachable", all[i].live || all[i].self));
    }
    return members;
}

void node_start_reputation(struct node *node)
{
    node->scorer = scorer_start(
        &(struct scorer_options){node->controller_client, node->scheduler, describe_members, node->ledger});
}
