/* See contents.h. Keys begin with group and resource, so the scan skips from one resource to the next. */
#include "state/contents.h"

#include <string.h>

/* The resource behind the one whose prefix is *at, or the first; its prefix becomes *at. */
static bool next_resource(const struct state_store_ops *ops, struct state_snapshot *snapshot, struct buf *at)
{
    struct state_object object;
    if (at->len)
        at->data[at->len - 1] = '\1'; /* behind all that begin with "group" NUL "resource" NUL */
    struct state_iter *iter = ops->iter_begin(snapshot, "", 0, at->len ? at->data : NULL, at->len);
    bool found = ops->iter_next(iter, &object);
    buf_clear(at);
    if (found)
        key_encode(at, &(struct resource_key){object.key.group, object.key.resource, NULL, NULL});
    ops->iter_end(iter);
    return found;
}

static size_t count_in(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                       const struct resource_key *all)
{
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, all);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    struct state_object object;
    size_t count = 0;
    while (ops->iter_next(iter, &object))
        count++;
    ops->iter_end(iter);
    return count;
}

void state_contents(const struct state_store_ops *ops, struct state_snapshot *snapshot, const char *namespace,
                    state_contents_fn fn, void *arg)
{
    buf_auto struct buf at = BUF_INIT;
    while (next_resource(ops, snapshot, &at)) {
        const char *group = at.data, *resource = group + strlen(group) + 1;
        size_t count = count_in(ops, snapshot, &(struct resource_key){group, resource, namespace, ""});
        if (count)
            fn(arg, group, resource, count);
    }
}

void state_resources(const struct state_store_ops *ops, struct state_snapshot *snapshot, state_resource_fn fn,
                     void *arg)
{
    buf_auto struct buf at = BUF_INIT;
    while (next_resource(ops, snapshot, &at))
        fn(arg, at.data, at.data + strlen(at.data) + 1);
}
