/*
 * Inserts in-memory Lease renewals among the events of a watch (docs/internals/leases.md). They are in no
 * window: before each event of the chain, and when there is none, the watch takes the earlier ones from the
 * table. So a watch that lags gets only the newest renewal of each object.
 */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"
#include "context/renewed.h"

/* NULL: it was written meanwhile, of which an event will tell. */
static json_t *read_renewed(struct api_watch *watch, const char *namespace, const char *name,
                            const struct renewal *renewal)
{
    struct api_server *server = watch->hub->server;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct resource_key key = {watch->kind->group, watch->kind->plural, namespace, name};
    struct state_object state;
    bool there = !ops->get(snapshot, &key, &state, NULL) && state.rv == renewal->base;
    json_t *object = there ? object_parse(server, &state, NULL) : NULL;
    ops->snapshot_end(snapshot);
    if (object)
        renewed_apply(watch->kind, renewal, object);
    return object;
}

/* Moves on to the next renewal up to until, if there is one. *object: NULL where it is none of this watch. */
static bool take_next(struct api_watch *watch, uint64_t until, json_t **object)
{
    struct api_renewed *renewed = watch->hub->server->renewed;
    pthread_mutex_lock(&renewed->lock);
    const struct renewal_entry *entry = renewal_next(&renewed->table, watch->renewed->rv, until);
    if (!entry) {
        pthread_mutex_unlock(&renewed->lock);
        return false;
    }
    struct renewal shown = entry->shown;
    mem_auto char *namespace = mem_strdup(entry->namespace);
    mem_auto char *name = mem_strdup(entry->name);
    pthread_mutex_unlock(&renewed->lock);
    watch->renewed->rv = shown.rv;
    *object =
        dispatcher_key_matches(watch, namespace, name) ? read_renewed(watch, namespace, name, &shown) : NULL;
    return true;
}

static bool give_renewal(struct api_watch *watch, uint64_t until, struct api_watch_event *out)
{
    struct dispatcher_renewed *r = watch->renewed;
    for (json_t *object; take_next(watch, until, &object); json_decref(object)) {
        if (!dispatcher_value_matches(watch, object))
            continue;
        r->value = object;
        buf_clear(&r->text);
        object_write(&r->text, object, false, NULL);
        *out =
            (struct api_watch_event){.type = "MODIFIED", .json = buf_str(&r->text), .json_len = r->text.len};
        if (watch->given_rv < r->rv)
            watch->given_rv = r->rv;
        return true;
    }
    return false;
}

bool dispatcher_renewed_next(struct api_watch *watch, struct api_watch_event *out)
{
    struct dispatcher_renewed *r = watch->renewed;
    json_decref(r->value);
    r->value = NULL;
    if (!watch->hub)
        return false;
    struct api_server *server = watch->hub->server;
    if (watch->ahead) /* it may have named a renewal that was on its way here */
        watch->position.rv = renewed_gap(server, watch->kind, watch->position.rv).head;
    if (!r->holds)
        r->holds = dispatcher_watch_next(watch, &r->held);
    if (!r->holds) {
        bool waits = watch->paused || watch->ended || watch->ahead || watch->untold;
        return !waits && give_renewal(watch, renewed_gap(server, watch->kind, watch->position.rv).last, out);
    }
    if (!watch->ended && give_renewal(watch, watch->current ? watch->current->rv : watch->position.rv, out))
        return true;
    r->holds = false;
    *out = r->held;
    return true;
}

void dispatcher_renewed_begin(struct api_watch *watch, uint64_t named)
{
    watch->renewed = mem_zalloc(sizeof(*watch->renewed));
    if (watch->initial)
        watch->renewed->rv = api_list_rv(watch->initial);
    else
        watch->renewed->rv =
            named ? named : renewed_gap(watch->hub->server, watch->kind, watch->position.rv).last;
}

void dispatcher_renewed_end(struct api_watch *watch)
{
    if (!watch->renewed)
        return;
    json_decref(watch->renewed->value);
    buf_free(&watch->renewed->text);
    free(watch->renewed);
}
