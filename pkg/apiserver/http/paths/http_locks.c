/* See http_locks.h. */
#include "http/paths/http_locks.h"

#include "admission/kubelets.h"
#include "base/hex.h"
#include "codec/json.h"
#include "lock/lock.h"

static bool is_selected(struct http_request *request, const struct state_object *object)
{
    const char *namespace = http_argument(request, "namespace"), *uid = http_argument(request, "uid");
    const struct resource_key *key = &object->key;
    const struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes attributes = {.verb = uid ? "get" : "list",
                                               .group = key->group,
                                               .resource = key->resource,
                                               .subresource = "",
                                               .namespace = key->namespace,
                                               .name = key->name};
    struct err err;
    return (!namespace || !strcmp(namespace, key->namespace)) && (!uid || !strcmp(uid, object->uid)) &&
           !api_authorize(request->http->server, &user, &attributes, &err) &&
           !kubelet_authorize(request->http->server, &user, &attributes, NULL, &err);
}

static int list_locks(struct http_work *work)
{
    struct ledger *ledger = work->request->http->server->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_iter *iter = ops->iter_index(snapshot, LOCK_TERM, LOCK_TERM_VALUE);
    char chain[2 * TX_ID_SIZE + 1];
    hex_encode(chain, ledger_chain_id(ledger), TX_ID_SIZE);
    json_auto_t *list = json_pack("{ss s[]}", "chainID", chain, "items");
    for (struct state_object object; ops->iter_next(iter, &object);) {
        struct lock lock;
        if (!lock_decode(&lock, object.lock, object.lock_len) || !is_selected(work->request, &object))
            continue;
        json_t *item = json_pack("{ss ss ss ss}", "group", object.key.group, "resource", object.key.resource,
                                 "namespace", object.key.namespace, "name", object.key.name);
        json_object_update_new(item, lock_policy_json(&lock.policy));
        json_array_append_new(json_at(list, "items"), item);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    json_dump_buf(&work->body, list);
    return 0;
}

enum MHD_Result http_locks_run(struct http_request *request)
{
    return http_work_run(request, list_locks);
}
