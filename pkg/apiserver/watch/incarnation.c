/* See incarnation.h. */
#include "watch/incarnation.h"

#include "blockstore/blockstore.h"

#define VERSIONS_MAX 32 /* of the namespace that are read; each costs two blocks */

/* A kubelet's cluster-wide role is narrowed to the objects of its pods. */
static bool reads_all_namespaces(const struct api_call *call)
{
    const struct api_user *user = &call->request->user;
    const struct rbac_attributes everywhere = {.verb = api_verb_name(call->request->verb),
                                               .group = call_form(call)->group,
                                               .resource = call->kind->plural,
                                               .subresource = "",
                                               .namespace = "",
                                               .name = ""};
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], "system:nodes"))
            return false;
    return !api_authorize(call->server, user, &everywhere, NULL);
}

/* Replaces id by that of the transaction that wrote the previous version of key. False: it created the
 * object, or is pruned. */
static bool step_back(struct ledger *ledger, const struct resource_key *key, uint8_t id[TX_ID_SIZE])
{
    struct tx *tx;
    bool found = false;
    if (blockstore_tx(ledger_store(ledger), id, &tx, NULL))
        return false;
    for (size_t i = 0; !found && i < tx->input_count; i++) {
        found = tx->inputs[i].kind == TX_INPUT_DIRECT && !key_compare(&tx->inputs[i].key, key);
        if (found)
            memcpy(id, tx->inputs[i].tx_id, TX_ID_SIZE);
    }
    tx_free(tx);
    return found;
}

/* Whether the namespace that has this name now was there at rv. creationTimestamp cannot tell: it has whole
 * seconds, by the clock of the node that accepted it. */
static bool existed_at(struct ledger *ledger, const char *name, uint64_t rv)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    const struct resource_key key = {"", "namespaces", "", name};
    struct state_object namespace;
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    int rc = ops->get(snapshot, &key, &namespace, NULL);
    uint64_t head_rv = ops->snapshot_rv(snapshot);
    ops->snapshot_end(snapshot);
    if (rc)
        return rv >= head_rv;                               /* no history is asked for */
    struct ledger_tx_status version = {.rv = namespace.rv}; /* 0 for one that is pruned, and so older */
    for (int i = 0; version.rv > rv; i++) {
        if (i == VERSIONS_MAX || !step_back(ledger, &key, namespace.tx_id))
            return false;
        ledger_tx_status(ledger, namespace.tx_id, &version);
    }
    return true;
}

bool incarnation_hides(const struct api_call *call, uint64_t rv)
{
    const struct api_request *request = call->request;
    const char *namespace = call->kind->namespaced        ? request->namespace
                            : call->kind->opens_namespace ? request->name
                                                          : "";
    return *namespace && !request->in_process && !reads_all_namespaces(call) &&
           !existed_at(call->server->ledger, namespace, rv);
}
