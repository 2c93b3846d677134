/* Who made a change, and on which node. See history.h. */
#include "history/history_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "client/client.h"
#include "codec/json.h"
#include "helm/helm.h"
#include "validator/registry.h"

static bool is_component(const struct tx *tx)
{
    static const char *const prefixes[] = {"system:apiserver", "system:controller:", "system:katena",
                                           "system:kube-",     "system:node:",       "system:bootstrap:"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
        if (!strncmp(tx->user, prefixes[i], strlen(prefixes[i])))
            return true;
    for (size_t i = 0; i < tx->group_count; i++)
        if (!strcmp(tx->groups[i], CLIENT_CONTROLLERS))
            return true;
    return false;
}

bool history_is_report(const struct resource_key *key)
{
    return (!strcmp(key->resource, "events") && !*key->group) ||
           (!strcmp(key->resource, "leases") && !strcmp(key->group, "coordination.k8s.io"));
}

enum history_actor history_actor_of(const struct tx *tx)
{
    if (!tx->output_count || history_is_report(&tx->outputs[0].key) || !strcmp(tx->subresource, "status"))
        return HISTORY_CONTROLLER;
    if (!strcmp(tx->user, "system:katena:manifests") || !strcmp(tx->user, HELM_USER))
        return HISTORY_DEPLOYER;
    return is_component(tx) ? HISTORY_CONTROLLER : HISTORY_PERSON;
}

/* ---- names of nodes ---- */

static void add_name(json_t *names, const struct registry_validator *member)
{
    char digits[2 * TX_KEY_SIZE + 1];
    hex_encode(digits, member->key, TX_KEY_SIZE);
    if (!json_object_get(names, digits))
        json_set_str(names, digits, member->name);
}

static json_t *node_names(struct history *history)
{
    if (history->node_names)
        return history->node_names;
    const struct state_store_ops *ops = blockstore_ops();
    mem_auto struct registry_validator *members = NULL;
    struct state_snapshot *snapshot = ops->snapshot_begin(history->source.store);
    size_t count = registry_load(&members, ops, snapshot);
    ops->snapshot_end(snapshot);
    history->node_names = json_object();
    for (size_t i = 0; i < count; i++)
        add_name(history->node_names, &members[i]);
    return history->node_names;
}

void history_note_retired_key(struct history *history, const struct history_entry *entry)
{
    const struct tx *tx = entry->tx;
    if (!tx->output_count || !registry_is_key(&tx->outputs[0].key))
        return;
    const struct tx_input *input = history_input_of(tx, 0);
    struct registry_validator member;
    struct state_object old;
    struct err err;
    if (input && !history_replaced(history, input, entry->height, entry->rv, &old, &err) &&
        !registry_parse(&member, old.key.name, old.content, old.content_len, &err))
        add_name(node_names(history), &member);
}

const char *history_node_name(struct history *history, const uint8_t key[TX_KEY_SIZE])
{
    char digits[2 * TX_KEY_SIZE + 1];
    hex_encode(digits, key, TX_KEY_SIZE);
    return json_string_value(json_object_get(node_names(history), digits));
}
