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
#include <sys/mman.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#define WAYS 8            /* one cache line */
#define OBJECTS_PER_SET 4 /* at most, on average; then 2 % of the sets overflow */
#define SETS_MIN 128
#define SETS_MAX (1u << 18)

/* Mapped at its largest size, so it grows in place while other threads read it. Only the sets in use take
 * memory. A checksum that growth has left in the wrong set is evicted like an outdated one. */
struct verified {
    _Atomic uint64_t checksums[SETS_MAX][WAYS];
    atomic_size_t sets; /* in use; a power of two */
    atomic_uint turn;
};

/* ---- the cache ---- */

static _Atomic uint64_t *set_of(struct verified *cache, uint64_t checksum)
{
    return cache->checksums[checksum & (atomic_load_explicit(&cache->sets, memory_order_relaxed) - 1)];
}

static bool is_remembered(struct blockstore *store, uint64_t checksum)
{
    struct verified *cache = atomic_load_explicit(&store->verified, memory_order_acquire);
    _Atomic uint64_t *set = cache && checksum ? set_of(cache, checksum) : NULL;
    for (size_t way = 0; set && way < WAYS; way++)
        if (atomic_load_explicit(&set[way], memory_order_relaxed) == checksum)
            return true;
    return false;
}

static struct verified *cache_of(struct blockstore *store)
{
    struct verified *cache = atomic_load(&store->verified);
    if (cache)
        return cache;
    struct verified *new = mem_map(sizeof(*new));
    madvise(new, sizeof(*new), MADV_NOHUGEPAGE);
    new->sets = SETS_MIN;
    if (atomic_compare_exchange_strong(&store->verified, &cache, new))
        return new;
    verified_free(new);
    return cache;
}

static void remember(struct state_snapshot *snapshot, uint64_t checksum)
{
    struct verified *cache = cache_of(snapshot->store);
    MDB_stat stat = {0};
    mdb_stat(snapshot->txn, snapshot->store->dbs.objects, &stat);
    for (size_t sets; (sets = cache->sets) < SETS_MAX && sets * OBJECTS_PER_SET < stat.ms_entries;)
        atomic_compare_exchange_strong(&cache->sets, &sets, 2 * sets);
    _Atomic uint64_t *set = set_of(cache, checksum);
    size_t way = 0;
    while (way < WAYS && atomic_load_explicit(&set[way], memory_order_relaxed))
        way++;
    atomic_store_explicit(&set[way < WAYS ? way : cache->turn++ % WAYS], checksum, memory_order_relaxed);
}

void verified_free(struct verified *cache)
{
    if (cache)
        munmap(cache, sizeof(*cache));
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
