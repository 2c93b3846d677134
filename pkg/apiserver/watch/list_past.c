/* See list_past.h. */
#include "watch/list_past.h"

#include "base/mem.h"
#include "chain/bytemap.h"
#include "context/call.h"
#include "context/renewed.h"
#include "context/rv.h"
#include "ledger/versions.h"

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

int key_bytes_compare(const struct buf *a, const struct buf *b)
{
    int order = memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);
    return order ? order : (a->len > b->len) - (a->len < b->len);
}

static int compare_entries(const void *a, const void *b)
{
    return key_bytes_compare(&((const struct list_past_entry *)a)->key,
                             &((const struct list_past_entry *)b)->key);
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
    const struct schema_kind *kind;
    struct state_snapshot *snapshot;
    struct list_past *past;
    struct ledger_told told;
};

/* What is newer than what was seen is shown, so that whoever writes finds what he wrote. A greater version is
 * not newer while it lacks changes that are coming back, or renewals. */
static bool shows_now(const struct telling *t, const struct resource_key *key,
                      const struct state_object *seen)
{
    struct state_object now;
    if (ledger_store_ops(t->server->ledger)->get(t->snapshot, key, &now, NULL))
        return !seen;
    if (now.rv < ledger_whole_rv(t->server->ledger, key))
        return false;
    if (!seen)
        return now.rv > t->told.fork_rv;
    uint64_t seen_rv = renewed_version(t->server, t->kind, seen->rv);
    return now.rv > seen_rv &&
           (seen_rv == seen->rv || memcmp(now.content_hash, seen->content_hash, HASH_SIZE) != 0);
}

static void on_told(void *arg, const void *bytes, size_t len, const struct state_object *seen)
{
    struct telling *t = arg;
    struct resource_key key;
    struct list_past_entry entry = {.present = seen != NULL, .rv = seen ? seen->rv : 0};
    if (!key_decode(&key, bytes, len) || shows_now(t, &key, seen) ||
        (seen && object_open(t->server, seen, &entry.text, NULL))) {
        buf_free(&entry.text);
        return;
    }
    buf_append(&entry.key, bytes, len);
    t->past->entries = mem_reallocarray(t->past->entries, t->past->count + 1, sizeof(*t->past->entries));
    t->past->entries[t->past->count++] = entry;
}

/* Returns the position that watches know; 0: that of the chain. */
static uint64_t read_told(struct api_call *call, const struct resource_key *key, struct list_past *out)
{
    struct telling t = {.server = call->server, .kind = call->kind, .snapshot = call->snapshot, .past = out};
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, key);
    bool held = ledger_told(call->server->ledger, prefix.data, prefix.len, &t.told, on_told, &t);
    if (out->count > 1)
        qsort(out->entries, out->count, sizeof(*out->entries), compare_entries);
    out->fork_rv = t.told.fork_rv;
    return held ? t.told.rv : 0;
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

uint64_t call_least_position(const struct api_call *call)
{
    return call->request->in_process || names_version(call->request) ? 0
                                                                     : ledger_shown_rv(call->server->ledger);
}

static bool is_withheld(const struct api_call *call, bool told)
{
    const struct api_request *request = call->request;
    const char *namespace = call->kind->namespaced ? request->namespace : "";
    bool all = call->kind->namespaced && !*namespace;
    struct resource_key key = {call->kind->group, call->kind->plural, all ? NULL : namespace,
                               all ? "" : request->name};
    return ledger_withholds(call->server->ledger, &key, told);
}

int call_check_placed(struct api_call *call)
{
    if (call->request->in_process || names_version(call->request))
        return 0;
    ledger_await_switch(call->server->ledger);
    return is_withheld(call, false) ? call_merging(call) : 0;
}

int call_told(struct api_call *call, const struct resource_key *key, struct list_past *past, uint64_t *rv)
{
    struct ledger *ledger = call->server->ledger;
    *past = (struct list_past){0};
    *rv = 0;
    if (call->request->in_process || names_version(call->request))
        return 0;
    for (;;) {
        call_snapshot_end(call);
        uint64_t branch = ledger_branch(ledger);
        if (is_withheld(call, true))
            return call_merging(call);
        call_snapshot(call);
        *rv = branch % 2 ? read_told(call, key, past) : 0;
        if (branch == ledger_branch(ledger))
            return 0;
        list_past_free(past);
        *rv = 0;
    }
}
