/* See undo.h: the lists of recent changes and of deleted objects. */
#include "undo/undo_internal.h"

#include "helpers/revive.h"

#define ITEMS_MAX 200
#define EXAMINED_MAX 20000 /* writes that the caller may read */

struct listing {
    const struct undo_caller *caller;
    struct history *history;
    const char *namespace; /* "": all */
    bool only_deletions;
    json_t *items;
    json_t *seen; /* deleted objects; or the item of each session */
    size_t examined;
};

static json_t *add_item(struct listing *listing, const struct history_entry *entry, size_t output,
                        const json_t *object)
{
    json_t *item = undo_describe_change(listing->caller, listing->history, entry, output);
    json_object_set(item, "kind", json_at(object, "kind"));
    json_array_append_new(listing->items, item);
    return item;
}

static void add_deletion(struct listing *listing, const struct history_entry *entry, size_t output)
{
    const struct resource_key *key = &entry->tx->outputs[output].key;
    mem_auto char *resource = write_log_resource(key);
    mem_auto char *path = mem_printf("%s/%s/%s", resource, key->namespace, key->name);
    json_auto_t *object = NULL;
    struct err err;
    if (json_at(listing->seen, path))
        return;
    json_object_set_new_nocheck(listing->seen, path, json_true());
    json_auto_t *live = undo_read_live(listing->caller->server, key);
    if ((!live || kube_deleting(live)) && !history_before(listing->history, entry, output, &object, &err) &&
        !revive_is_derived(resource, object))
        add_item(listing, entry, output, object);
}

/* A session has one item, which counts its other writes. */
static void add_change(struct listing *listing, const struct history_entry *entry, size_t output)
{
    json_auto_t *intent = write_log_intent(entry->tx), *before = NULL, *after = NULL;
    mem_auto char *session = mem_printf("%s %s", json_str_or_empty(intent, "session"), entry->tx->user);
    json_t *item = json_str(intent, "session") ? json_at(listing->seen, session) : NULL;
    buf_auto struct buf summary = BUF_INIT;
    struct err err;
    if (item) {
        json_set_int(item, "more", json_int_or(0, item, "more") + 1);
        return;
    }
    if (!history_after(listing->history, entry, output, &after, &err) &&
        !history_before(listing->history, entry, output, &before, &err) && !kube_deleting(after))
        history_summarize(&summary, before, after);
    item = add_item(listing, entry, output, after ?: before);
    json_set_str(item, "summary", buf_str(&summary));
    json_object_set_nocheck(listing->seen, session, item);
}

static bool is_full(const struct listing *listing)
{
    return json_array_size(listing->items) >= ITEMS_MAX || listing->examined >= EXAMINED_MAX;
}

static bool visit(void *arg, const struct history_entry *entry)
{
    struct listing *listing = arg;
    const struct tx *tx = entry->tx;
    bool wanted =
        history_actor_of(tx) == HISTORY_PERSON && (!listing->only_deletions || write_log_is_deletion(tx));
    for (size_t i = 0; wanted && i < tx->output_count && !is_full(listing); i++) {
        const struct resource_key *key = &tx->outputs[i].key;
        if (!write_log_includes(tx, i) ||
            (*listing->namespace && strcmp(write_log_namespace(key), listing->namespace) != 0) ||
            !history_may_read(listing->history, &listing->caller->user, key, entry->rv + i))
            continue;
        listing->examined++;
        (listing->only_deletions ? add_deletion : add_change)(listing, entry, i);
    }
    return !is_full(listing) && !*listing->caller->left;
}

static int list(const struct undo_caller *caller, const json_t *input, bool only_deletions, json_t **out,
                struct err *err)
{
    history_auto struct history *history = history_open(caller->server);
    json_auto_t *items = json_array(), *seen = json_object();
    struct listing listing = {caller, history, json_str_or_empty(input, "namespace"), only_deletions, items,
                              seen,   0};
    int rc = history_walk(history, HISTORY_ALL, visit, &listing, err);
    bool truncated = is_full(&listing) || rc == ERR_UNAVAILABLE;
    if (rc == ERR_EXPIRED || rc == ERR_UNAVAILABLE)
        rc = 0;
    *out = rc ? NULL : json_pack("{sO sb}", "items", items, "truncated", truncated);
    return rc;
}

int undo_list_changes(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    return list(caller, input, false, out, err);
}

int undo_list_deleted(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    return list(caller, input, true, out, err);
}
