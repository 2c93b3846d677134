/* state_store_ops over LMDB: snapshots are read transactions (lmdb_pool.c). */
#include "blockstore/blockstore_internal.h"
#include "blockstore/bytes.h"
#include "blockstore/lmdb_key.h"

#include "base/mem.h"

#include <string.h>
#include <sys/param.h>

#define AHEAD_MAX 16
#define CACHE_LINE 64
#define FETCHED_BYTES 640 /* of a record: its head and the beginning of the metadata */

struct pair {
    MDB_val key, value;
};

/* Merges what LMDB has, in the order of keys, with what is laid over it. */
struct state_iter {
    struct state_snapshot *snapshot;
    MDB_cursor *cursor;
    bool started;
    bool ended;                   /* the cursor has no more */
    MDB_val key, value;           /* the cursor's */
    struct pair ahead[AHEAD_MAX]; /* LMDB's next objects, … */
    size_t next, count;           /* … and which of them are left */
    size_t at;                    /* the overlay's next entry */
    /* By prefix. */
    uint8_t prefix[LMDB_KEY_MAX];
    size_t prefix_len;
    uint8_t start[LMDB_KEY_MAX + 1];
    size_t start_len;
    /* By index term; NULL otherwise. */
    char *term;
    char *value_text;
    struct err damage; /* the last that was skipped */
};

static uint64_t snapshot_rv(struct state_snapshot *snapshot)
{
    struct lmdb_head head;
    struct lmdb_block block;
    struct block_header header;
    struct blockstore *store = snapshot->store;
    const struct late_block *newest = overlay_newest(snapshot->overlay);
    if (newest)
        return block_head_rv(&newest->header);
    if (lmdb_head_get(store, snapshot->txn, &head, NULL) < 0 ||
        lmdb_block_get(store, snapshot->txn, head.height, &block, NULL) < 0 ||
        block_header_decode(&header, block.header, sizeof(block.header), NULL) < 0)
        return 0;
    return block_head_rv(&header);
}

static int snapshot_get(struct state_snapshot *snapshot, const struct resource_key *key,
                        struct state_object *out, struct err *err)
{
    uint8_t bytes[LMDB_KEY_MAX];
    MDB_val k = lmdb_val(bytes, lmdb_key_of(bytes, key)), value;
    const struct state_change *change = overlay_find(snapshot->overlay, k.mv_data, k.mv_size);
    if (change && change->type == STATE_DELETED)
        return ERR_NOT_FOUND;
    if (change) {
        *out = change->object;
        return 0;
    }
    int rc = mdb_get(snapshot->txn, snapshot->store->dbs.objects, &k, &value);
    if (rc == MDB_NOTFOUND)
        return lmdb_verify_gap(snapshot, &k, err) ?: ERR_NOT_FOUND;
    if (rc == MDB_BAD_VALSIZE)
        return lmdb_error(err, rc, "read an object");
    return rc ? lmdb_damaged(snapshot->store, err, mdb_strerror(rc))
              : lmdb_verify_record(snapshot, &k, &value, out, err);
}

static int snapshot_claimed(struct state_snapshot *snapshot, const char *node, struct tx_claim *out,
                            struct err *err)
{
    *out = (struct tx_claim){0};
    MDB_val key = lmdb_val(node, strnlen(node, LMDB_KEY_MAX)), value;
    if (!key.mv_size || overlay_claimed(snapshot->overlay, node, out))
        return 0;
    int rc = mdb_get(snapshot->txn, snapshot->store->dbs.claims, &key, &value);
    if (rc == MDB_NOTFOUND)
        return 0;
    if (rc || value.mv_size != 24)
        return lmdb_damaged(snapshot->store, err, "a node's resource total cannot be read");
    const uint8_t *p = value.mv_data;
    out->cpu_milli = (int64_t)bytes_get64(p);
    out->memory_bytes = (int64_t)bytes_get64(p + 8);
    out->pods = (int64_t)bytes_get64(p + 16);
    return 0;
}

static bool snapshot_find_tx(struct state_snapshot *snapshot, const uint8_t tx_id[TX_ID_SIZE],
                             uint64_t *height)
{
    uint32_t index;
    struct recent *recent = snapshot->store->recent;
    if (recent_find(recent, tx_id, RECENT_TX, height, &index) ||
        recent_find(recent, tx_id, RECENT_ORIGINAL, height, &index))
        return true;
    /* What is not there any more is in what LMDB shows from now on, and may be newer than this snapshot. */
    struct state_snapshot *newest = lmdb_snapshot_begin(snapshot->store);
    MDB_val key = lmdb_val(tx_id, TX_ID_SIZE), value;
    bool found =
        !mdb_get(newest->txn, snapshot->store->dbs.txs, &key, &value) && value.mv_size == LMDB_ID_SIZE;
    if (found)
        *height = bytes_get64(value.mv_data);
    lmdb_snapshot_end(newest);
    return found;
}

static struct state_iter *iter_new(struct state_snapshot *snapshot, MDB_dbi dbi)
{
    struct state_iter *iter = mem_zalloc(sizeof(*iter));
    iter->snapshot = snapshot;
    /* It fails in a transaction that has met damage. */
    iter->ended = mdb_cursor_open(snapshot->txn, dbi, &iter->cursor) != 0;
    if (iter->ended)
        lmdb_damaged(snapshot->store, &iter->damage, "the objects cannot be read");
    return iter;
}

static struct state_iter *iter_begin(struct state_snapshot *snapshot, const void *prefix, size_t prefix_len,
                                     const void *start, size_t start_len)
{
    struct state_iter *iter = iter_new(snapshot, snapshot->store->dbs.objects);
    iter->prefix_len = prefix_len < sizeof(iter->prefix) ? prefix_len : sizeof(iter->prefix);
    if (iter->prefix_len)
        memcpy(iter->prefix, prefix, iter->prefix_len);
    if (!start) {
        start = prefix;
        start_len = prefix_len;
    }
    iter->start_len = start_len < sizeof(iter->start) ? start_len : sizeof(iter->start);
    if (iter->start_len)
        memcpy(iter->start, start, iter->start_len);
    iter->at = overlay_lower_bound(snapshot->overlay, iter->start, iter->start_len);
    return iter;
}

static struct state_iter *iter_index(struct state_snapshot *snapshot, const char *term, const char *value)
{
    struct state_iter *iter = iter_new(snapshot, snapshot->store->dbs.terms);
    iter->term = mem_strdup(term);
    iter->value_text = mem_strdup(value);
    return iter;
}

static bool has_prefix(const struct state_iter *iter, const void *key, size_t len)
{
    return len >= iter->prefix_len && !memcmp(key, iter->prefix, iter->prefix_len);
}

static int seek_start(struct state_iter *iter)
{
    /* No key is longer: the place of such a start is that of its first bytes. */
    iter->key = lmdb_val(iter->start, MIN(iter->start_len, LMDB_KEY_MAX));
    if (iter->start_len)
        lmdb_verify_gap(iter->snapshot, &iter->key, &iter->damage);
    return mdb_cursor_get(iter->cursor, &iter->key, &iter->value,
                          iter->start_len ? MDB_SET_RANGE : MDB_FIRST);
}

/* LMDB's next object whose key begins with the prefix. */
static int load_by_prefix(struct state_iter *iter)
{
    const MDB_val before = iter->key;
    int rc =
        iter->started ? mdb_cursor_get(iter->cursor, &iter->key, &iter->value, MDB_NEXT) : seek_start(iter);
    if (!rc && iter->started &&
        overlay_compare(before.mv_data, before.mv_size, iter->key.mv_data, iter->key.mv_size) >= 0)
        return MDB_CORRUPTED;
    if (rc || has_prefix(iter, iter->key.mv_data, iter->key.mv_size))
        return rc;
    lmdb_verify_key(iter->snapshot, &iter->key, &iter->value, &iter->damage); /* it must not end too early */
    return MDB_NOTFOUND;
}

/* LMDB's next object with the term. */
static int load_by_term(struct state_iter *iter)
{
    uint8_t bytes[LMDB_KEY_MAX];
    MDB_val term = lmdb_val(bytes, lmdb_term_key(bytes, iter->term, iter->value_text));
    int rc = mdb_cursor_get(iter->cursor, &term, &iter->key, iter->started ? MDB_NEXT_DUP : MDB_SET);
    if (rc)
        return rc;
    rc = mdb_get(iter->snapshot->txn, iter->snapshot->store->dbs.objects, &iter->key, &iter->value);
    return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
}

/* A long walk would wait for memory at each record, so several are asked for at once: the more, the longer it
 * has gone on. */
static void load_more(struct state_iter *iter)
{
    size_t wanted = MIN(2 * iter->count + 1, AHEAD_MAX);
    for (iter->next = iter->count = 0; iter->count < wanted; iter->count++) {
        int rc = iter->term ? load_by_term(iter) : load_by_prefix(iter);
        iter->ended = rc != 0;
        iter->started = true;
        if (rc && rc != MDB_NOTFOUND)
            lmdb_damaged(iter->snapshot->store, &iter->damage, mdb_strerror(rc));
        if (iter->ended)
            return;
        iter->ahead[iter->count] = (struct pair){iter->key, iter->value};
        for (size_t at = 0; at < MIN(iter->value.mv_size, FETCHED_BYTES); at += CACHE_LINE)
            __builtin_prefetch((const char *)iter->value.mv_data + at);
    }
}

/* LMDB's next object; NULL: no more. */
static const struct pair *next_pair(struct state_iter *iter)
{
    if (iter->next == iter->count && !iter->ended)
        load_more(iter);
    return iter->next < iter->count ? &iter->ahead[iter->next] : NULL;
}

/* The overlay's next entry that this walk could meet; NULL: no more. */
static const struct overlay_entry *next_entry(const struct state_iter *iter)
{
    const struct overlay *overlay = iter->snapshot->overlay;
    if (!overlay || iter->at == overlay->count)
        return NULL;
    const struct overlay_entry *entry = &overlay->entries[iter->at];
    return iter->term || has_prefix(iter, entry->key, entry->key_len) ? entry : NULL;
}

static bool iter_next(struct state_iter *iter, struct state_object *out)
{
    for (;;) {
        const struct pair *pair = next_pair(iter);
        const struct overlay_entry *entry = next_entry(iter);
        if (!entry && !pair)
            return false;
        int order = !entry ? -1
                    : !pair
                        ? 1
                        : overlay_compare(pair->key.mv_data, pair->key.mv_size, entry->key, entry->key_len);
        if (order <= 0)
            iter->next++;
        if (order >= 0) {
            iter->at++;
            if (entry->change->type == STATE_DELETED)
                continue;
            *out = entry->change->object;
        } else if (lmdb_verify_record(iter->snapshot, &pair->key, &pair->value, out, &iter->damage)) {
            continue;
        }
        if (!iter->term || state_has_term(out, iter->term, iter->value_text))
            return true;
    }
}

static void iter_end(struct state_iter *iter)
{
    if (!iter)
        return;
    if (iter->cursor)
        mdb_cursor_close(iter->cursor);
    free(iter->term);
    free(iter->value_text);
    free(iter);
}

int blockstore_verify_range(struct state_snapshot *snapshot, const void *prefix, size_t len, struct err *err)
{
    if (!atomic_load(&snapshot->store->damaged))
        return 0;
    struct state_iter *iter = iter_begin(snapshot, prefix, len, NULL, 0);
    for (struct state_object object; !iter->damage.code && iter_next(iter, &object);)
        continue;
    int rc = iter->damage.code ? err_set(err, ERR_IO, "%s", iter->damage.message) : 0;
    iter_end(iter);
    return rc;
}

const struct state_store_ops *blockstore_ops(void)
{
    static const struct state_store_ops ops = {
        .snapshot_begin = lmdb_snapshot_begin,
        .snapshot_end = lmdb_snapshot_end,
        .snapshot_rv = snapshot_rv,
        .get = snapshot_get,
        .iter_begin = iter_begin,
        .iter_index = iter_index,
        .iter_next = iter_next,
        .iter_end = iter_end,
        .claimed = snapshot_claimed,
        .find_tx = snapshot_find_tx,
    };
    return &ops;
}
