/* See coalescer.h. */
#include "ledger/coalescer.h"

#include "base/buf.h"
#include "base/mem.h"
#include "chain/arena.h"
#include "chain/bytemap.h"
#include "state/record.h"

#include <assert.h>
#include <string.h>

struct record {
    const void *bytes; /* NULL: there is none */
    size_t len;
};

struct seen {
    const void *key; /* key bytes */
    size_t key_len;
    struct record told; /* as subscribers saw it */
    struct record read; /* as somebody may have read it since, if that is newer */
    uint64_t rv;        /* the newer one's; 0: it did not exist */
};

struct coalescer {
    struct arena arena;
    struct bytemap map; /* key bytes -> place in seen */
    struct seen *seen;
    size_t count, cap, bytes;
};

struct coalescer *coalescer_new(void)
{
    return mem_zalloc(sizeof(struct coalescer));
}

void coalescer_free(struct coalescer *fold)
{
    if (!fold)
        return;
    arena_free(&fold->arena);
    bytemap_free(&fold->map);
    free(fold->seen);
    free(fold);
}

static struct seen *seen_find(struct coalescer *fold, const struct buf *key)
{
    uint32_t place = bytemap_get(&fold->map, key->data, key->len);
    return place == BYTEMAP_NONE ? NULL : &fold->seen[place];
}

static struct seen *seen_add(struct coalescer *fold, const struct buf *key)
{
    if (fold->count == fold->cap) {
        fold->cap = fold->cap ? 2 * fold->cap : 64;
        fold->seen = mem_reallocarray(fold->seen, fold->cap, sizeof(*fold->seen));
    }
    assert(fold->seen);
    struct seen *seen = &fold->seen[fold->count];
    *seen = (struct seen){.key = arena_dup(&fold->arena, key->data, key->len + 1), .key_len = key->len};
    bytemap_set(&fold->map, seen->key, seen->key_len, (uint32_t)fold->count++);
    fold->bytes += sizeof(*seen) + 2 * key->len;
    return seen;
}

static struct record record_make(struct coalescer *fold, const struct state_object *object)
{
    buf_auto struct buf bytes = BUF_INIT;
    state_record_encode(&bytes, object);
    fold->bytes += bytes.len;
    return (struct record){arena_dup(&fold->arena, bytes.data, bytes.len), bytes.len};
}

void coalescer_note(struct coalescer *fold, const struct state_change *change)
{
    buf_auto struct buf key = BUF_INIT;
    key_encode(&key, &change->object.key);
    if (seen_find(fold, &key))
        return;
    struct seen *seen = seen_add(fold, &key);
    if (!change->has_old)
        return;
    seen->told = record_make(fold, &change->old);
    seen->rv = change->old.rv;
}

void coalescer_note_undone(struct coalescer *fold, const struct state_change *change)
{
    buf_auto struct buf key = BUF_INIT;
    key_encode(&key, &change->object.key);
    coalescer_note(fold, change);
    struct seen *seen = seen_find(fold, &key);
    if (!change->has_old || change->old.rv <= seen->rv)
        return;
    seen->read = record_make(fold, &change->old);
    seen->rv = change->old.rv;
}

size_t coalescer_bytes(const struct coalescer *fold)
{
    return fold->bytes;
}

struct difference {
    struct state_change *changes;
    size_t count;
    uint64_t told_rv;
};

static void add_deletion(struct difference *d, const struct state_object *old)
{
    struct state_change *change = &d->changes[d->count++];
    *change = (struct state_change){.type = STATE_DELETED, .object = *old, .has_old = true, .old = *old};
    change->object.rv = d->told_rv;
}

/* The same object, be it in another version: what was there and what is are of one uid. */
static bool same_object(const struct state_object *a, const struct state_object *b)
{
    return a->uid && b->uid && !strcmp(a->uid, b->uid);
}

static void add_change(struct difference *d, const struct state_object *old, const struct state_object *now)
{
    if (old && now && same_object(old, now)) {
        /* One position is one change, unless two branches have blocks of the same microsecond. */
        if (old->rv != now->rv || memcmp(old->tx_id, now->tx_id, TX_ID_SIZE) != 0)
            d->changes[d->count++] =
                (struct state_change){.type = STATE_MODIFIED, .object = *now, .has_old = true, .old = *old};
        return;
    }
    if (old)
        add_deletion(d, old);
    if (now)
        d->changes[d->count++] = (struct state_change){.type = STATE_ADDED, .object = *now};
}

static int compare_changes(const void *a, const void *b)
{
    const struct state_change *x = a, *y = b;
    bool x_deleted = x->type == STATE_DELETED, y_deleted = y->type == STATE_DELETED;
    if (x_deleted != y_deleted)
        return x_deleted ? -1 : 1;
    /* Deletions were made at one position: the versions that they end tell them apart. */
    uint64_t x_rv = x_deleted ? x->old.rv : x->object.rv, y_rv = y_deleted ? y->old.rv : y->object.rv;
    return (x_rv > y_rv) - (x_rv < y_rv);
}

int coalescer_difference(struct coalescer *fold, const struct state_store_ops *ops,
                         struct state_snapshot *snapshot, uint64_t told_rv, fold_fn fn, void *arg,
                         struct err *err)
{
    struct difference d = {.told_rv = told_rv};
    d.changes = mem_calloc(2 * fold->count + 1, sizeof(*d.changes));
    int rc = 0;
    for (size_t i = 0; !rc && i < fold->count; i++) {
        const struct seen *seen = &fold->seen[i];
        struct resource_key key;
        struct state_object old, now;
        bool ok = key_decode(&key, seen->key, seen->key_len);
        ok = ok && (!seen->told.bytes || state_record_decode(&old, seen->told.bytes, seen->told.len));
        assert(ok);
        rc = ops->get(snapshot, &key, &now, err);
        bool exists = rc == 0;
        if (rc == ERR_NOT_FOUND)
            rc = 0;
        if (!rc)
            add_change(&d, seen->told.bytes ? &old : NULL, exists ? &now : NULL);
    }
    if (!rc) {
        qsort(d.changes, d.count, sizeof(*d.changes), compare_changes);
        fn(arg, d.changes, d.count);
    }
    free(d.changes);
    return rc;
}

/* ---- versions ---- */

static const struct record *seen_last(const struct seen *seen)
{
    return seen->read.bytes ? &seen->read : &seen->told;
}

/* Each as its lengths, its key with a NUL, and its record. */
void coalescer_copy_published(const struct coalescer *fold, const void *prefix, size_t prefix_len,
                              struct buf *out)
{
    for (size_t i = 0; i < fold->count; i++) {
        const struct seen *seen = &fold->seen[i];
        const struct record *newest = seen_last(seen);
        const size_t lens[] = {seen->key_len, newest->len};
        if (seen->key_len < prefix_len || memcmp(seen->key, prefix, prefix_len) != 0)
            continue;
        buf_append(out, lens, sizeof(lens));
        buf_append(out, seen->key, seen->key_len + 1);
        buf_append(out, newest->bytes, newest->len);
    }
}

void coalescer_read_published(const struct buf *copy, fold_told_fn fn, void *arg)
{
    for (const char *p = copy->data; p && p < copy->data + copy->len;) {
        struct state_object object;
        size_t lens[2];
        memcpy(lens, p, sizeof(lens));
        const char *key = p + sizeof(lens), *record = key + lens[0] + 1;
        bool ok = !lens[1] || state_record_decode(&object, record, lens[1]);
        assert(ok);
        fn(arg, key, lens[0], lens[1] ? &object : NULL);
        p = record + lens[1];
    }
}
