/* See list_past.h. */
#include "watch/list_past.h"

#include "base/mem.h"
#include "call/call.h"
#include "call/rv.h"
#include "chain/bytemap.h"

struct reading {
    struct api_server *server;
    const struct schema_kind *kind;
    struct list_past *past;
    size_t cap;
    struct bytemap known; /* key bytes of the entries */
};

/* The first change of an object after the position tells how it stood there. */
static bool on_change(void *arg, const struct state_change *change)
{
    struct reading *r = arg;
    const struct state_object *o = &change->object;
    if (strcmp(o->key.resource, r->kind->plural) != 0 || strcmp(o->key.group, r->kind->group) != 0)
        return true;
    buf_auto struct buf key = BUF_INIT;
    key_encode(&key, &o->key);
    if (bytemap_get(&r->known, key.data, key.len) != BYTEMAP_NONE)
        return true;
    if (r->past->count == r->cap) {
        r->cap = r->cap ? 2 * r->cap : 16;
        r->past->entries = mem_reallocarray(r->past->entries, r->cap, sizeof(*r->past->entries));
    }
    struct list_past_entry *entry = &r->past->entries[r->past->count++];
    *entry = (struct list_past_entry){.key = key, .present = change->has_old};
    bytemap_set(&r->known, key.data, key.len, 0);
    key = (struct buf)BUF_INIT; /* the entry's now */
    if (change->has_old)
        object_show(r->server, &change->old, &entry->text);
    return true;
}

static int compare_entries(const void *a, const void *b)
{
    const struct buf *x = &((const struct list_past_entry *)a)->key;
    const struct buf *y = &((const struct list_past_entry *)b)->key;
    int order = memcmp(x->data, y->data, x->len < y->len ? x->len : y->len);
    return order ? order : (x->len > y->len) - (x->len < y->len);
}

int list_past_read(struct api_server *server, const struct schema_kind *kind, uint64_t since, uint64_t until,
                   struct list_past *out, struct err *err)
{
    *out = (struct list_past){0};
    if (since == until)
        return 0;
    struct reading r = {.server = server, .kind = kind, .past = out};
    int rc = ledger_history(server->ledger, since, until, on_change, &r, err);
    bytemap_free(&r.known);
    if (!rc && out->count > 1)
        qsort(out->entries, out->count, sizeof(*out->entries), compare_entries);
    return rc;
}

struct telling {
    struct api_server *server;
    struct state_snapshot *snapshot;
    struct list_past *past;
    struct ledger_told told;
};

/* What is newer than what was seen is shown, so that whoever writes finds what he wrote. */
static bool shows_now(const struct telling *t, const struct resource_key *key,
                      const struct state_object *seen)
{
    struct state_object now;
    if (ledger_store_ops(t->server->ledger)->get(t->snapshot, key, &now, NULL))
        return !seen;
    return now.rv > (seen ? seen->rv : t->told.fork_rv);
}

static void on_told(void *arg, const void *bytes, size_t len, const struct state_object *seen)
{
    struct telling *t = arg;
    struct resource_key key;
    struct list_past_entry entry = {.present = seen != NULL};
    if (!key_decode(&key, bytes, len) || shows_now(t, &key, seen) ||
        (seen && object_open(t->server, seen, &entry.text, NULL))) {
        buf_free(&entry.text);
        return;
    }
    buf_append(&entry.key, bytes, len);
    t->past->entries = mem_reallocarray(t->past->entries, t->past->count + 1, sizeof(*t->past->entries));
    t->past->entries[t->past->count++] = entry;
}

bool list_past_told(struct api_server *server, struct state_snapshot *snapshot, const struct buf *prefix,
                    struct list_past *out, uint64_t *rv)
{
    *out = (struct list_past){0};
    struct telling t = {.server = server, .snapshot = snapshot, .past = out};
    bool held = ledger_told(server->ledger, prefix->data, prefix->len, &t.told, on_told, &t);
    *rv = t.told.rv;
    if (out->count > 1)
        qsort(out->entries, out->count, sizeof(*out->entries), compare_entries);
    return held;
}

void list_past_free(struct list_past *past)
{
    for (size_t i = 0; i < past->count; i++) {
        buf_free(&past->entries[i].key);
        buf_free(&past->entries[i].text);
    }
    free(past->entries);
    *past = (struct list_past){0};
}

static bool names_version(const struct api_request *request)
{
    const char *version = request->resource_version;
    uint64_t wanted = 0;
    return version && *version && (!rv_parse(version, &wanted) || wanted);
}

uint64_t call_least_position(struct api_call *call)
{
    struct ledger *ledger = call->server->ledger;
    uint64_t least = call->request->in_process || names_version(call->request) ? 0 : ledger_shown_rv(ledger);
    if (least && call->snapshot && ledger_store_ops(ledger)->snapshot_rv(call->snapshot) < least)
        call_snapshot_end(call);
    return least;
}

bool call_told(struct api_call *call, const struct buf *prefix, struct list_past *past, uint64_t *rv)
{
    struct ledger *ledger = call->server->ledger;
    *past = (struct list_past){0};
    if (call->request->in_process || names_version(call->request))
        return false;
    for (;;) {
        uint64_t branch = ledger_branch(ledger);
        struct state_snapshot *snapshot = call_snapshot(call);
        bool held = branch % 2 && list_past_told(call->server, snapshot, prefix, past, rv);
        if (branch == ledger_branch(ledger))
            return held;
        list_past_free(past);
        call_snapshot_end(call);
    }
}
