/* What merges leave in the state, for katena chain conflicts and merges: objects of the group katena.io. */
#include "chain.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

static int newest_first(const void *a, const void *b, void *member)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    int order =
        strcmp(json_str_or_empty(y, (const char *)member), json_str_or_empty(x, (const char *)member));
    return order ? order
                 : strcmp(json_str_or_empty(x, "metadata", "name"), json_str_or_empty(y, "metadata", "name"));
}

json_t *chain_records(struct blockstore *store, const char *resource, const char *namespace, const char *time)
{
    const struct state_store_ops *ops = blockstore_ops();
    buf_auto struct buf prefix = BUF_INIT;
    mem_auto json_t **items = NULL;
    size_t count = 0;
    struct state_object object;
    key_encode(&prefix, &(struct resource_key){"katena.io", resource, namespace, ""});
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &object)) {
        json_t *item = json_parse_stored(object.content, object.content_len, NULL);
        if (!item)
            continue; /* the API shows that there is something */
        /* What the chain adds, and who may read the fields, is of no interest here. */
        json_object_del(json_object_get(item, "metadata"), "managedFields");
        json_object_del(json_object_get(item, "metadata"), "resourceVersion");
        items = mem_reallocarray(items, count + 1, sizeof(*items));
        items[count++] = item;
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    if (count)
        qsort_r(items, count, sizeof(*items), newest_first, (void *)time);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, items[i]);
    return list;
}

void chain_print_records(const char *list_kind, const json_t *items)
{
    json_auto_t *list =
        json_pack("{s:s, s:s, s:O}", "kind", list_kind, "apiVersion", "katena.io/v1alpha1", "items", items);
    json_dumpf(list, stdout, JSON_INDENT(4));
    putchar('\n');
}
