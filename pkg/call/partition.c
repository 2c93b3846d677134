/* See partition.h. */
#include "call/partition.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ledger/ledger.h"
#include "validator/registry.h"

void api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out)
{
    (void)namespace;
    struct ledger_state state;
    struct ledger_validator *members = mem_calloc(REGISTRY_MAX, sizeof(*members));
    size_t count = ledger_validators(server->ledger, members, REGISTRY_MAX);
    ledger_state(server->ledger, &state);
    *out = (struct partition_view){.policy = PARTITION_AVAILABLE};
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++) {
        out->members += members[i].acting;
        out->reachable += members[i].acting && (members[i].live || members[i].self);
    }
    free(members);
    out->quorum = out->reachable == out->members || out->reachable >= state.quorum;
    out->majority = out->quorum;
}

bool api_created_on_this_side(struct api_server *server, const json_t *object)
{
    struct ledger_state state;
    ledger_state(server->ledger, &state);
    return kube_created(object) > state.final_time_us;
}

bool api_is_final(struct api_server *server, const json_t *object)
{
    struct ledger_state state;
    ledger_state(server->ledger, &state);
    uint64_t version = strtoull(json_str_or_empty(object, "metadata", "resourceVersion"), NULL, 10);
    return (int64_t)(version / 1024) <= state.final_time_us;
}
