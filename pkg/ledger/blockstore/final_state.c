/*
 * See final_state.h. An object's first change above the final block records its value at that block; any
 * other object is the same as at the head.
 */
#include "blockstore/final_state.h"

#include "blockstore/blockstore_internal.h"
#include "blockstore/bytes.h"
#include "blockstore/lmdb_key.h"
#include "codec/json.h"

#include <string.h>
#include <sys/param.h>

struct reading {
    const struct blockstore_final_read *read;
    struct state_snapshot *snapshot;
    json_t *changed; /* a set of key bytes */
};

static bool is_wanted(const struct blockstore_final_read *read, const struct resource_key *key)
{
    for (size_t i = 0; i < read->kind_count; i++)
        if (!strcmp(key->resource, read->kinds[i].resource) && !strcmp(key->group, read->kinds[i].group))
            return true;
    return false;
}

static bool was_changed(const struct reading *r, const struct resource_key *key)
{
    uint8_t bytes[LMDB_KEY_MAX];
    size_t len = lmdb_key_of(bytes, key);
    return json_object_getn(r->changed, (const char *)bytes, len);
}

/* before NULL: the change created the object. */
static void note_change(struct reading *r, const struct resource_key *key, const struct state_object *before)
{
    uint8_t bytes[LMDB_KEY_MAX];
    if (!is_wanted(r->read, key) || was_changed(r, key))
        return;
    size_t len = lmdb_key_of(bytes, key);
    json_object_setn_new_nocheck(r->changed, (const char *)bytes, len, json_true());
    if (before)
        r->read->fn(r->read->arg, before);
}

/* Decoding an undo record hashes each object in it, and few records have one of these kinds. */
static bool may_concern(const struct blockstore_final_read *read, const MDB_val *record)
{
    for (size_t i = 0; i < read->kind_count; i++)
        if (memmem(record->mv_data, record->mv_size, read->kinds[i].resource,
                   strlen(read->kinds[i].resource) + 1))
            return true;
    return false;
}

static int note_undo_record(struct reading *r, uint64_t height, struct err *err)
{
    uint8_t height_be[8];
    struct state_undo *undo;
    struct lthash unused;
    bytes_put64_be(height_be, height);
    MDB_val key = lmdb_val(height_be, 8), value;
    int rc = mdb_get(r->snapshot->txn, r->snapshot->store->dbs.rollback, &key, &value);
    if (rc)
        return lmdb_error(err, rc, "read an undo record");
    if (!may_concern(r->read, &value))
        return 0;
    lthash_init(&unused);
    rc = state_undo_decode(&undo, value.mv_data, value.mv_size, &unused, err);
    if (rc < 0)
        return rc;
    const struct state_update *update = state_undo_update(undo);
    for (size_t i = update->change_count; i-- > 0;) {
        const struct state_change *back = &update->changes[i];
        note_change(r, &back->object.key, back->type == STATE_DELETED ? NULL : &back->object);
    }
    state_undo_free(undo);
    return 0;
}

static int note_block(struct reading *r, uint64_t height, struct err *err)
{
    const struct late_block *late = overlay_at(r->snapshot->overlay, height);
    if (!late)
        return note_undo_record(r, height, err);
    for (size_t i = 0; i < late->update.change_count; i++) {
        const struct state_change *change = &late->update.changes[i];
        note_change(r, &change->object.key, change->has_old ? &change->old : NULL);
    }
    return 0;
}

static void read_unchanged(const struct reading *r, const struct resource_key *kind)
{
    const struct state_store_ops *ops = blockstore_ops();
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object object;
    key_encode(&prefix, kind);
    struct state_iter *iter = ops->iter_begin(r->snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &object))
        if (!was_changed(r, &object.key))
            r->read->fn(r->read->arg, &object);
    ops->iter_end(iter);
}

int blockstore_read_final(struct blockstore *store, const struct blockstore_final_read *read,
                          uint64_t *height, struct err *err)
{
    struct lmdb_head head = {0};
    json_auto_t *changed = json_object();
    uint64_t known = store->final_height; /* before the snapshot, which then has that block */
    struct reading r = {read, lmdb_snapshot_begin(store), changed};
    int rc = lmdb_head_get(store, r.snapshot->txn, &head, err);
    if (rc == ERR_NOT_FOUND)
        err_set(err, rc, "there is no chain in %s yet", store->dir);
    const struct late_block *newest = overlay_newest(r.snapshot->overlay);
    uint64_t top = newest ? newest->header.height : head.height;
    uint64_t final = MAX(*height, MAX(known, head.final));
    *height = final < top ? final : top;
    for (uint64_t at = *height + 1; !rc && at <= top; at++)
        rc = note_block(&r, at, err);
    for (size_t i = 0; !rc && i < read->kind_count; i++)
        read_unchanged(&r, &read->kinds[i]);
    lmdb_snapshot_end(r.snapshot);
    return rc;
}
