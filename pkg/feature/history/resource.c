/* See resource.h. */
#include "history/resource.h"

#include "base/mem.h"
#include "codec/json.h"
#include "history/history_internal.h"
#include "object/custom/crd.h"
#include "object/custom/crd_status.h"
#include "object/registry.h"

struct search {
    struct history *history;
    const char *name;
    const char *group; /* NULL: any */
    struct history_resource *out;
    bool found;
};

static bool has_name(const struct schema_kind *kind, const char *name)
{
    for (const char *const *s = kind->short_names; s && *s; s++)
        if (!strcasecmp(name, *s))
            return true;
    return !strcasecmp(name, kind->plural) || !strcasecmp(name, kind->kind) ||
           (kind->singular && !strcasecmp(name, kind->singular));
}

static void try_kind(struct search *search, const struct schema_kind *kind)
{
    if (!has_name(kind, search->name) || (search->group && strcmp(search->group, kind->group) != 0))
        return;
    snprintf(search->out->group, sizeof(search->out->group), "%s", schema_stored(kind)->group);
    snprintf(search->out->plural, sizeof(search->out->plural), "%s", kind->plural);
    search->out->namespaced = kind->namespaced;
    search->found = true;
}

static void try_definition(struct search *search, json_t *definition)
{
    struct crd *crd = crd_status_established(definition) ? crd_new(definition, true) : NULL;
    if (crd)
        try_kind(search, &crd->storage->kind);
    crd_release(crd);
}

static void try_stored(struct search *search)
{
    const struct state_store_ops *ops = blockstore_ops();
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &(struct resource_key){CRD_GROUP, CRD_RESOURCE, NULL, ""});
    struct state_snapshot *snapshot = ops->snapshot_begin(search->history->source.store);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object state; !search->found && ops->iter_next(iter, &state);) {
        json_auto_t *definition = json_parse_stored(state.content, state.content_len, NULL);
        try_definition(search, definition);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

static bool try_deleted(void *arg, const struct history_entry *entry)
{
    struct search *search = arg;
    for (size_t i = 0; !search->found && i < entry->tx->output_count; i++) {
        const struct tx_output *output = &entry->tx->outputs[i];
        json_auto_t *definition = NULL;
        struct err err;
        if (output->op == TX_OUTPUT_DELETE && !strcmp(output->key.resource, CRD_RESOURCE) &&
            !strcmp(output->key.group, CRD_GROUP) &&
            !history_before(search->history, entry, i, &definition, &err))
            try_definition(search, definition);
    }
    return !search->found;
}

int history_resource_find(struct history *history, const char *word, int64_t since_us,
                          struct history_resource *out, struct err *err)
{
    const char *dot = strchr(word, '.');
    mem_auto char *name = mem_strndup(word, strcspn(word, "."));
    struct search search = {history, name, dot ? dot + 1 : NULL, out, false};
    for (size_t i = 0; !search.found && i < registry_count(); i++)
        try_kind(&search, registry_at(i));
    if (history && !search.found)
        try_stored(&search);
    if (history && !search.found)
        history_walk(history, since_us, try_deleted, &search, err); /* as far as it can be read */
    return search.found
               ? 0
               : err_set(err, ERR_BAD_REQUEST, "the server doesn't have a resource type \"%.253s\"", word);
}
