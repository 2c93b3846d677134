/*
 * Verifies what is read from LMDB, which has no checksums. See damage.h.
 *
 * An object's hashes take longer to compute than the object takes to serve. So each record that has passed is
 * remembered by a fast checksum of its bytes, in a set-associative cache.
 */
#include "blockstore/blockstore_internal.h"
#include "blockstore/lmdb_key.h"

#include "base/mem.h"
#include "state/entry.h"
#include "state/record.h"

#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#define WAYS 4
#define SETS_MIN 256
#define VERIFIED_OBJECTS_MAX (1u << 20)

struct verified {
    struct verified *smaller; /* which other threads may still be reading */
    size_t sets;              /* a power of two */
    atomic_uint turn;
    _Atomic uint64_t checksums[];
};

/* ---- the cache ---- */

static _Atomic uint64_t *set_of(struct verified *cache, uint64_t checksum)
{
    return cache->checksums + (checksum & (cache->sets - 1)) * WAYS;
}

static bool is_remembered(struct blockstore *store, uint64_t checksum)
{
    struct verified *cache = atomic_load_explicit(&store->verified, memory_order_acquire);
    for (size_t way = 0; cache && checksum && way < WAYS; way++)
        if (atomic_load_explicit(&set_of(cache, checksum)[way], memory_order_relaxed) == checksum)
            return true;
    return false;
}

/* With a set for each object, few sets overflow. */
static struct verified *cache_for(struct blockstore *store, size_t objects)
{
    struct verified *cache = atomic_load(&store->verified);
    if (cache && cache->sets >= objects)
        return cache;
    size_t sets = SETS_MIN;
    while (sets < objects)
        sets *= 2;
    struct verified *larger = mem_zalloc(sizeof(*larger) + sets * WAYS * sizeof(*larger->checksums));
    larger->smaller = cache;
    larger->sets = sets;
    if (atomic_compare_exchange_strong(&store->verified, &cache, larger))
        return larger;
    free(larger);
    return cache;
}

static void remember(struct state_snapshot *snapshot, uint64_t checksum)
{
    MDB_stat stat = {0};
    mdb_stat(snapshot->txn, snapshot->store->dbs.objects, &stat);
    /* The count is read from the disk, too. */
    size_t objects = stat.ms_entries < VERIFIED_OBJECTS_MAX ? stat.ms_entries : VERIFIED_OBJECTS_MAX;
    struct verified *cache = cache_for(snapshot->store, objects);
    _Atomic uint64_t *set = set_of(cache, checksum);
    size_t way = 0;
    while (way < WAYS && atomic_load_explicit(&set[way], memory_order_relaxed))
        way++;
    atomic_store_explicit(&set[way < WAYS ? way : cache->turn++ % WAYS], checksum, memory_order_relaxed);
}

void verified_free(struct verified *cache)
{
    for (struct verified *smaller; cache; cache = smaller) {
        smaller = cache->smaller;
        free(cache);
    }
}

/* ---- reporting ---- */

void blockstore_report_damage(struct blockstore *store, const char *what, bool in_state)
{
    if (in_state)
        atomic_store(&store->damaged, true);
    if (store->options.damage.found)
        store->options.damage.found(store->options.damage.arg, what, in_state);
}

int lmdb_damaged(struct blockstore *store, struct err *err, const char *what)
{
    mem_auto char *message = mem_printf("data.mdb is damaged: %s", what);
    blockstore_report_damage(store, message, true);
    return err_set(err, ERR_IO, "%s", message);
}

char *lmdb_describe_damage(const MDB_val *key)
{
    struct resource_key named;
    buf_auto struct buf bytes = BUF_INIT;
    buf_append(&bytes, key->mv_data, key->mv_size < LMDB_KEY_MAX ? key->mv_size : LMDB_KEY_MAX);
    if (!key_decode(&named, buf_str(&bytes), bytes.len))
        return mem_strdup("an object cannot be read");
    char *text = mem_printf("%s %s%s%s does not match the chain", named.resource, named.namespace,
                            *named.namespace ? "/" : "", named.name);
    for (char *c = text; *c; c++) /* the key may be what is damaged */
        if (*c < ' ' || *c > '~')
            *c = '?';
    return text;
}

static int object_damaged(struct blockstore *store, const MDB_val *key, struct err *err)
{
    mem_auto char *what = lmdb_describe_damage(key);
    return lmdb_damaged(store, err, what);
}

/* ---- objects ---- */

static bool is_at_key(const struct state_object *object, const MDB_val *key)
{
    uint8_t bytes[LMDB_KEY_MAX];
    return lmdb_key_of(bytes, &object->key) == key->mv_size && !memcmp(bytes, key->mv_data, key->mv_size);
}

bool lmdb_record_is_intact(struct state_object *out, const MDB_val *key, const MDB_val *value)
{
    return state_record_decode(out, value->mv_data, value->mv_size) && is_at_key(out, key) &&
           state_entry_is_intact(out);
}

/* The content is the end of a record. */
static int verify(struct state_snapshot *snapshot, const MDB_val *key, const MDB_val *value,
                  bool with_content, struct state_object *out, struct err *err)
{
    if (!state_record_decode(out, value->mv_data, value->mv_size))
        return object_damaged(snapshot->store, key, err);
    size_t len = value->mv_size - (with_content ? 0 : out->content_len);
    uint64_t checksum = XXH3_64bits(value->mv_data, len) ^ XXH3_64bits(key->mv_data, key->mv_size);
    if (is_remembered(snapshot->store, checksum))
        return 0;
    if (!is_at_key(out, key) ||
        !(with_content ? state_entry_is_intact : state_entry_is_intact_but_content)(out))
        return object_damaged(snapshot->store, key, err);
    remember(snapshot, checksum);
    return 0;
}

int lmdb_verify_record(struct state_snapshot *snapshot, const MDB_val *key, const MDB_val *value,
                       struct state_object *out, struct err *err)
{
    return verify(snapshot, key, value, true, out, err);
}

int lmdb_verify_key(struct state_snapshot *snapshot, const MDB_val *key, const MDB_val *value,
                    struct err *err)
{
    struct state_object object;
    return verify(snapshot, key, value, false, &object, err);
}

/* side: -1 if it has to come before the key, 1 if not. */
static int verify_neighbour(struct state_snapshot *snapshot, const MDB_val *key, const MDB_val *found,
                            const MDB_val *value, int side, struct err *err)
{
    if (lmdb_verify_key(snapshot, found, value, err))
        return ERR_IO;
    int order = overlay_compare(found->mv_data, found->mv_size, key->mv_data, key->mv_size);
    return (order >= 0) == (side > 0) ? 0
                                      : lmdb_damaged(snapshot->store, err, "the objects are out of order");
}

/* A search that a damaged key has misled ends next to that key, or between two that are out of order. */
int lmdb_verify_gap(struct state_snapshot *snapshot, const MDB_val *key, struct err *err)
{
    struct blockstore *store = snapshot->store;
    MDB_cursor *cursor = NULL;
    MDB_val found = *key, value;
    int code = 0, rc = mdb_cursor_open(snapshot->txn, store->dbs.objects, &cursor)
                           ?: mdb_cursor_get(cursor, &found, &value, MDB_SET_RANGE);
    if (!rc)
        code = verify_neighbour(snapshot, key, &found, &value, 1, err);
    if (!code && (!rc || rc == MDB_NOTFOUND))
        rc = mdb_cursor_get(cursor, &found, &value, rc ? MDB_LAST : MDB_PREV);
    if (!code && !rc)
        code = verify_neighbour(snapshot, key, &found, &value, -1, err);
    if (cursor)
        mdb_cursor_close(cursor);
    return code || !rc || rc == MDB_NOTFOUND ? code : lmdb_damaged(store, err, mdb_strerror(rc));
}
