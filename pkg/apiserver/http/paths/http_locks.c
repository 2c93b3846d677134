/*
 * GET /katena/v1/locks: the locked objects, optionally by namespace and uid. Every user may ask, and sees
 * those that they may list; with a uid, also one that they may get.
 */
#include "http/http_internal.h"

#include "admission/kubelets.h"
#include "base/hex.h"
#include "codec/json.h"
#include "lock/lock.h"

static bool is_selected(struct api_exchange *x, const struct state_object *object)
{
    const char *namespace = exchange_argument(x, "namespace", NULL), *uid = exchange_argument(x, "uid", NULL);
    const struct resource_key *key = &object->key;
    const struct rbac_attributes attributes = {.verb = uid ? "get" : "list",
                                               .group = key->group,
                                               .resource = key->resource,
                                               .subresource = "",
                                               .namespace = key->namespace,
                                               .name = key->name};
    struct err err;
    return (!namespace || !strcmp(namespace, key->namespace)) && (!uid || !strcmp(uid, object->uid)) &&
           !api_authorize(x->server, &x->user, &attributes, &err) &&
           !kubelet_authorize(x->server, &x->user, &attributes, NULL, &err);
}

static int list_locks(struct api_exchange *x)
{
    struct ledger *ledger = x->server->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_iter *iter = ops->iter_index(snapshot, LOCK_TERM, LOCK_TERM_VALUE);
    char chain[2 * TX_ID_SIZE + 1];
    hex_encode(chain, ledger_chain_id(ledger), TX_ID_SIZE);
    json_auto_t *list = json_pack("{ss s[]}", "chainID", chain, "items");
    for (struct state_object object; ops->iter_next(iter, &object);) {
        struct lock lock;
        if (!lock_decode(&lock, object.lock, object.lock_len) || !is_selected(x, &object))
            continue;
        json_t *item = json_pack("{ss ss ss ss}", "group", object.key.group, "resource", object.key.resource,
                                 "namespace", object.key.namespace, "name", object.key.name);
        json_object_update_new(item, lock_policy_json(&lock.policy));
        json_array_append_new(json_at(list, "items"), item);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    json_dump_buf(x->out, list);
    return 0;
}

const struct api_endpoint http_locks_endpoints[] = {
    {"GET", "locks", "", list_locks, .flags = ENDPOINT_ON_THREAD | ENDPOINT_ANY_USER},
    {0},
};
