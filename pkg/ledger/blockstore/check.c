/*
 * Integrity check of the current state. Neither LMDB nor most file systems have checksums, and flash memory
 * can lose data; but the chain determines each object, and the indexes follow from the objects.
 */
#include "blockstore/blockstore_internal.h"
#include "blockstore/bytes.h"
#include "blockstore/claim_sums.h"
#include "blockstore/lmdb_key.h"

#include "base/mem.h"

#include <sodium.h>
#include <string.h>

struct check {
    struct blockstore *store;
    MDB_txn *txn;
    struct lthash hash;
    struct claim_sums claims;
    uint64_t objects;
    uint64_t terms; /* a sum of hashes: the same for the same set, in whatever order */
};

static int damaged(struct err *err, const char *what)
{
    return err_set(err, ERR_CORRUPT, "data.mdb is damaged: %s", what);
}

/* One entry of the index of terms. */
static uint64_t weigh(const MDB_val *term, const MDB_val *key)
{
    static const uint8_t seed[crypto_shorthash_KEYBYTES];
    uint8_t both[2 * LMDB_KEY_MAX], hash[crypto_shorthash_BYTES];
    if (term->mv_size > LMDB_KEY_MAX || key->mv_size > LMDB_KEY_MAX)
        return 0;
    memcpy(both, term->mv_data, term->mv_size);
    memcpy(both + term->mv_size, key->mv_data, key->mv_size);
    crypto_shorthash(hash, both, term->mv_size + key->mv_size, seed);
    return bytes_get64(hash);
}

/* The index has an entry once, however often an object has the term. */
static void add_terms(struct check *check, const struct state_object *object, const MDB_val *key)
{
    uint64_t weights[TX_INDEX_TERMS_MAX];
    size_t count = 0;
    struct tx_index_term term;
    for (size_t at = 0; count < TX_INDEX_TERMS_MAX && state_term_next(object, &at, &term);) {
        uint8_t bytes[LMDB_KEY_MAX];
        const MDB_val name = lmdb_val(bytes, lmdb_term_key(bytes, term.name, term.value));
        uint64_t weight = weigh(&name, key);
        size_t same = 0;
        while (same < count && weights[same] != weight)
            same++;
        if (same < count)
            continue;
        weights[count++] = weight;
        check->terms += weight;
    }
}

static int check_object(struct check *check, const MDB_val *key, const MDB_val *value, struct err *err)
{
    struct state_object object;
    blockstore_pace(check->store, value->mv_size);
    if (!lmdb_record_is_intact(&object, key, value)) {
        mem_auto char *what = lmdb_describe_damage(key);
        return damaged(err, what);
    }
    lthash_add(&check->hash, object.entry_hash);
    claim_sums_add(&check->claims, &object);
    add_terms(check, &object, key);
    check->objects++;
    return 0;
}

typedef int (*check_entry_fn)(struct check *check, const MDB_val *key, const MDB_val *value, struct err *err);

static int walk(struct check *check, MDB_dbi dbi, check_entry_fn fn, struct err *err)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    int rc = mdb_cursor_open(check->txn, dbi, &cursor), code = 0;
    if (rc)
        return lmdb_error(err, rc, "check the state");
    while (!code && !(rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)))
        code = fn(check, &key, &value, err);
    mdb_cursor_close(cursor);
    return code || rc == MDB_NOTFOUND ? code : lmdb_error(err, rc, "check the state");
}

static int check_term(struct check *check, const MDB_val *key, const MDB_val *value, struct err *err)
{
    (void)err;
    check->terms -= weigh(key, value);
    return 0;
}

/* Takes it from the sum, so that nothing is left in the end. */
static int check_claim(struct check *check, const MDB_val *key, const MDB_val *value, struct err *err)
{
    const struct tx_claim *sum = claim_sums_find(&check->claims, key->mv_data, key->mv_size);
    const uint8_t *p = value->mv_data;
    if (!sum || value->mv_size != 24 || (int64_t)bytes_get64(p) != sum->cpu_milli ||
        (int64_t)bytes_get64(p + 8) != sum->memory_bytes || (int64_t)bytes_get64(p + 16) != sum->pods)
        return damaged(err, "a node's recorded resource total is not the sum of its pods' requests");
    *(struct tx_claim *)sum = (struct tx_claim){0};
    return 0;
}

static int check_indexes(struct check *check, struct err *err)
{
    int rc = walk(check, check->store->dbs.terms, check_term, err);
    if (!rc && check->terms)
        rc = damaged(err, "the object index does not match the objects");
    if (!rc)
        rc = walk(check, check->store->dbs.claims, check_claim, err);
    for (size_t i = 0; !rc && i < check->claims.count; i++) {
        const struct tx_claim *left = &check->claims.items[i].sum;
        if (left->cpu_milli || left->memory_bytes || left->pods)
            rc = damaged(err, "a node's recorded resource total is missing");
    }
    return rc;
}

/* Both what the newest block names and what the next one will be built on. */
static int check_digest(struct check *check, uint64_t *height, struct err *err)
{
    struct lmdb_head head;
    struct lmdb_block block;
    struct block_header header;
    struct lthash kept;
    uint8_t found[HASH_SIZE], next[HASH_SIZE];
    int rc = lmdb_head_get(check->store, check->txn, &head, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "there is no chain in %s yet", check->store->dir);
    if (!rc)
        rc = lmdb_block_get(check->store, check->txn, head.height, &block, err);
    if (!rc)
        rc = block_header_decode(&header, block.header, sizeof(block.header), err);
    if (!rc)
        rc = lmdb_hash_get(check->store, check->txn, &kept, err);
    if (rc < 0)
        return rc;
    *height = head.height;
    lthash_digest(found, &check->hash);
    lthash_digest(next, &kept);
    if (memcmp(found, header.state_digest, HASH_SIZE) != 0 || memcmp(next, found, HASH_SIZE) != 0)
        return err_set(err, ERR_CORRUPT, "the state in data.mdb does not match the state hash of block %llu",
                       (unsigned long long)head.height);
    return 0;
}

int blockstore_check_state(struct blockstore *store, struct blockstore_checked *out, struct err *err)
{
    *out = (struct blockstore_checked){.objects = 0};
    lmdb_batch_settle(store, NULL); /* on a full disk it has what it has: the state after an earlier block */
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    struct check check = {.store = store, .txn = snapshot->txn};
    lthash_init(&check.hash);
    int rc = walk(&check, store->dbs.objects, check_object, err);
    if (!rc)
        rc = check_digest(&check, &out->height, err);
    if (!rc)
        rc = check_indexes(&check, err);
    /* The state hash of each block in the overlay was checked when it was applied. */
    struct overlay_growth late = overlay_growth(snapshot->overlay, out->height);
    out->height += late.blocks;
    out->objects = (uint64_t)((int64_t)check.objects + late.objects);
    claim_sums_free(&check.claims);
    lmdb_snapshot_end(snapshot);
    return rc;
}
