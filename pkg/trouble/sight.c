/* See sight.h. */
#include "trouble/sight.h"

static bool allows(const struct sight *sight, const char *verb, const struct resource_key *key,
                   const char *path)
{
    const struct rbac_attributes asked = {.verb = verb,
                                          .group = key->group,
                                          .resource = key->resource,
                                          .subresource = "",
                                          .namespace = key->namespace,
                                          .name = key->name,
                                          .path = path};
    return !sight->user || !api_authorize(sight->server, sight->user, &asked, NULL);
}

bool sight_may(const struct sight *sight, const char *verb, const struct resource_key *key)
{
    return allows(sight, verb, key, NULL);
}

bool sight_may_get_path(const struct sight *sight, const char *path)
{
    return allows(sight, "get", &(struct resource_key){"", "", "", ""}, path);
}

void sight_each(const struct sight *sight, const char *group, const char *resource, sight_fn fn, void *arg)
{
    const struct state_store_ops *ops = ledger_store_ops(sight->server->ledger);
    buf_auto struct buf prefix = BUF_INIT, namespace = BUF_INIT;
    const bool everywhere = sight_may(sight, "list", &(struct resource_key){group, resource, "", ""});
    bool here = everywhere;
    struct state_object object;
    key_encode(&prefix, &(struct resource_key){group, resource, NULL, ""});
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(sight->server->ledger));
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &object)) {
        if (!everywhere && strcmp(buf_str(&namespace), object.key.namespace) != 0) {
            buf_clear(&namespace);
            buf_puts(&namespace, object.key.namespace);
            here =
                sight_may(sight, "list", &(struct resource_key){group, resource, object.key.namespace, ""});
        }
        if (here)
            fn(arg, &object);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}
