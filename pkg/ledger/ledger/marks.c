/* See marks.h. */
#include "ledger/marks.h"

#include "base/mem.h"
#include "chain/block.h"
#include "chain/wire.h"

#include <string.h>

static void *index_find(const struct marks_index *index, const void *name, size_t len)
{
    uint32_t place = index->count ? bytemap_get(&index->places, name, len) : BYTEMAP_NONE;
    return place == BYTEMAP_NONE ? NULL : index->things[place];
}

static void index_add(struct marks_index *index, const void *name, size_t len, void *thing)
{
    if (index->count == index->cap) {
        index->cap = index->cap ? 2 * index->cap : 64;
        index->things = mem_reallocarray(index->things, index->cap, sizeof(*index->things));
    }
    bytemap_set(&index->places, name, len, (uint32_t)index->count);
    index->things[index->count++] = thing;
}

static void index_free(struct marks_index *index)
{
    bytemap_free(&index->places);
    free(index->things);
}

void marks_clear(struct marks *marks)
{
    arena_free(&marks->arena);
    index_free(&marks->by_key);
    index_free(&marks->by_orphan);
    *marks = (struct marks){0};
}

struct mark *marks_find(const struct marks *marks, const struct resource_key *key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    return index_find(&marks->by_key, bytes.data, bytes.len);
}

struct mark *marks_find_bytes(const struct marks *marks, const void *key, size_t key_len)
{
    return index_find(&marks->by_key, key, key_len);
}

struct marked_orphan *marks_orphan(const struct marks *marks, const uint8_t id[TX_ID_SIZE])
{
    return index_find(&marks->by_orphan, id, TX_ID_SIZE);
}

static struct mark *ensure(struct marks *marks, const struct resource_key *key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    struct mark *mark = index_find(&marks->by_key, bytes.data, bytes.len);
    if (mark)
        return mark;
    mark = arena_alloc(&marks->arena, sizeof(*mark));
    *mark = (struct mark){.key = arena_dup(&marks->arena, bytes.data, bytes.len + 1),
                          .key_len = bytes.len,
                          .next = marks->first};
    marks->first = mark;
    marks->counts[mark->standing]++;
    index_add(&marks->by_key, mark->key, mark->key_len, mark);
    return mark;
}

/* ---- standing ---- */

void marks_doubt(struct marks *marks, struct mark *mark)
{
    if (mark->doubtful)
        return;
    mark->doubtful = true;
    mark->next_doubtful = marks->doubtful;
    marks->doubtful = mark;
}

struct mark *marks_next_doubtful(struct marks *marks)
{
    struct mark *mark = marks->doubtful;
    if (mark) {
        marks->doubtful = mark->next_doubtful;
        mark->doubtful = false;
    }
    return mark;
}

void marks_set(struct marks *marks, struct mark *mark, enum mark_standing standing)
{
    marks->counts[mark->standing]--;
    marks->counts[standing]++;
    mark->standing = standing;
}

static void reopen(struct marks *marks, struct mark *mark)
{
    marks_set(marks, mark, MARK_RETURNING);
    marks_doubt(marks, mark);
    mark->written = mark->overdue = false;
    mark->asked_us = 0;
}

/* hash NULL: not known. */
static void note_seen(struct mark *mark, uint64_t rv, const uint8_t *hash)
{
    static const uint8_t none[HASH_SIZE];
    if (rv <= mark->seen_rv)
        return;
    mark->seen_rv = rv;
    memcpy(mark->seen_hash, hash ? hash : none, HASH_SIZE);
}

bool marks_undo(struct marks *marks, const struct state_change *change, uint64_t head_rv, uint64_t hold)
{
    struct mark *mark = ensure(marks, &change->object.key);
    bool shown = mark->standing != MARK_RETURNING;
    if (!mark_is_open(mark))
        mark->hold = hold;
    /* What undoes a deletion does not say when that was. */
    if (change->has_old)
        note_seen(mark, change->old.rv, change->old.content_hash);
    else if (!mark->unsaved)
        note_seen(mark, head_rv, NULL);
    mark->unsaved = true;
    reopen(marks, mark);
    return shown;
}

void marks_add_block(struct marks *marks, const struct block *block)
{
    uint32_t index = 0;
    for (uint32_t t = 0; t < block->header.tx_count; t++)
        for (size_t i = 0; i < block->txs[t]->output_count; i++) {
            const struct tx_output *output = &block->txs[t]->outputs[i];
            struct mark *mark = ensure(marks, &output->key);
            note_seen(mark, block_rv(block->header.time_us, index++),
                      output->op == TX_OUTPUT_PUT ? output->content_hash : NULL);
            mark->unsaved = true;
            reopen(marks, mark);
        }
}

/* ---- orphans ---- */

struct marked_orphan *marks_add_orphan(struct marks *marks, const struct tx *tx, uint64_t seen_rv)
{
    struct marked_orphan *orphan = marks_orphan(marks, tx->id);
    if (!orphan) {
        orphan = arena_alloc(&marks->arena, sizeof(*orphan) + tx->output_count * sizeof(struct mark *));
        *orphan = (struct marked_orphan){.settled = true, .count = tx->output_count};
        memcpy(orphan->id, tx->id, TX_ID_SIZE);
        for (size_t i = 0; i < orphan->count; i++)
            orphan->marks[i] = ensure(marks, &tx->outputs[i].key);
        index_add(&marks->by_orphan, orphan->id, TX_ID_SIZE, orphan);
    }
    /* One that is known had come back, in a branch that was given up in turn. */
    for (size_t i = 0; orphan->settled && i < orphan->count; i++) {
        struct mark *mark = orphan->marks[i];
        if (!mark->seen_rv)
            note_seen(mark, seen_rv, NULL);
        mark->orphans++;
        reopen(marks, mark);
    }
    orphan->settled = false;
    return orphan;
}

void marks_settle(struct marks *marks, struct marked_orphan *orphan)
{
    for (size_t i = 0; !orphan->settled && i < orphan->count; i++) {
        orphan->marks[i]->orphans--;
        marks_doubt(marks, orphan->marks[i]);
    }
    orphan->settled = true;
}

/* ---- as bytes: each as its version, its hash and its key ---- */

void marks_encode(struct marks *marks, struct buf *out)
{
    for (struct mark *mark = marks->doubtful; mark; mark = mark->next_doubtful) {
        if (!mark->unsaved)
            continue;
        mark->unsaved = false;
        wire_put_u64(out, mark->seen_rv);
        buf_append(out, mark->seen_hash, HASH_SIZE);
        wire_put_bytes(out, mark->key, mark->key_len);
    }
}

size_t marks_decode(struct marks *marks, const struct buf *bytes, uint64_t *newest_rv)
{
    struct wire_reader in = wire_reader(bytes->data, bytes->len);
    for (size_t whole = 0;; whole = bytes->len - wire_left(&in)) {
        struct resource_key key;
        size_t len = 0;
        uint64_t rv = wire_get_u64(&in);
        const uint8_t *hash = wire_get_raw(&in, HASH_SIZE);
        const uint8_t *name = wire_get_bytes(&in, bytes->len, &len);
        if (in.bad || !len)
            return whole;
        buf_auto struct buf copy = BUF_INIT;
        buf_append(&copy, name, len);
        if (!key_decode(&key, copy.data, copy.len))
            return whole;
        struct mark *mark = ensure(marks, &key);
        note_seen(mark, rv, hash);
        reopen(marks, mark);
        *newest_rv = rv > *newest_rv ? rv : *newest_rv;
    }
}
