/* See compiled.h. */
#include "context/compiled.h"

#include "base/mem.h"
#include "context/object_bytes.h"

#include <assert.h>

#define TYPES_MAX 16

/* Shared by the sets that have this version. */
struct entry {
    struct compiled compiled;
    atomic_uint references;
    uint8_t hash[HASH_SIZE];
};

struct compiled_set {
    const struct compiled_type *type;
    atomic_uint references;
    struct entry **entries;
    size_t count;
};

struct compiled_cache {
    pthread_mutex_t lock;
    struct compiled_set *newest[TYPES_MAX]; /* of each type */
};

size_t compiled_count(const struct compiled_set *set)
{
    return set ? set->count : 0;
}

const struct compiled *compiled_at(const struct compiled_set *set, size_t index)
{
    return &set->entries[index]->compiled;
}

void compiled_release(struct compiled_set **at)
{
    struct compiled_set *set = *at;
    *at = NULL;
    if (!set || atomic_fetch_sub(&set->references, 1) > 1)
        return;
    for (size_t i = 0; i < set->count; i++) {
        struct entry *entry = set->entries[i];
        if (atomic_fetch_sub(&entry->references, 1) > 1)
            continue;
        if (entry->compiled.product)
            set->type->free(entry->compiled.product);
        json_decref(entry->compiled.object);
        free(entry);
    }
    free(set->entries);
    free(set);
}

/* A reference to the newest set of a type. newer (may be NULL) takes its place. */
static struct compiled_set *exchange(struct compiled_cache *cache, const struct compiled_type *type,
                                     struct compiled_set *newer)
{
    size_t i = 0;
    pthread_mutex_lock(&cache->lock);
    while (cache->newest[i] && cache->newest[i]->type != type)
        i++;
    assert(i + 1 < TYPES_MAX);
    struct compiled_set *set = cache->newest[i];
    if (newer)
        cache->newest[i] = newer;
    if (cache->newest[i])
        cache->newest[i]->references++;
    pthread_mutex_unlock(&cache->lock);
    return set;
}

static bool has_at(const struct compiled_set *set, size_t index, const struct state_object *state)
{
    return index < compiled_count(set) && !memcmp(set->entries[index]->hash, state->content_hash, HASH_SIZE);
}

static void put(struct compiled_set *set, struct entry *entry)
{
    entry->references++;
    set->entries = mem_reallocarray(set->entries, set->count + 1, sizeof(*set->entries));
    set->entries[set->count++] = entry;
}

/* A new set that begins as another one does. */
static struct compiled_set *begin_as(const struct compiled_type *type, const struct compiled_set *known,
                                     size_t count)
{
    struct compiled_set *set = mem_alloc(sizeof(*set));
    *set = (struct compiled_set){.type = type, .references = 1};
    for (size_t i = 0; i < count; i++)
        put(set, known->entries[i]);
    return set;
}

static int add(struct compiled_set *set, const struct compiled_set *known, struct api_server *server,
               const struct state_object *state, struct err *err)
{
    for (size_t i = 0; i < compiled_count(known); i++) {
        if (has_at(known, i, state)) {
            put(set, known->entries[i]);
            return 0;
        }
    }
    json_t *object = object_parse(server, state, err);
    if (!object)
        return ERR_CORRUPT;
    struct entry *entry = mem_zalloc(sizeof(*entry));
    entry->compiled = (struct compiled){object, set->type->make ? set->type->make(object) : NULL};
    memcpy(entry->hash, state->content_hash, HASH_SIZE);
    put(set, entry);
    return 0;
}

int compiled_find(struct compiled_set **out, struct api_server *server, struct state_snapshot *snapshot,
                  const struct compiled_type *type, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &(struct resource_key){type->group, type->resource, NULL, ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    struct state_object state;
    bool more = ops->iter_next(iter, &state);
    struct compiled_set *known = more ? exchange(server->compiled, type, NULL) : NULL;
    size_t same = 0;
    for (; more && has_at(known, same, &state); more = ops->iter_next(iter, &state))
        same++;
    int rc = 0;
    *out = known;
    if (more || same < compiled_count(known)) {
        *out = begin_as(type, known, same);
        for (; more && !rc; more = ops->iter_next(iter, &state))
            rc = add(*out, known, server, &state, err);
        struct compiled_set *replaced = exchange(server->compiled, type, *out);
        compiled_release(&replaced);
        compiled_release(&known);
    }
    ops->iter_end(iter);
    if (rc)
        compiled_release(out);
    return rc;
}

struct compiled_cache *compiled_cache_new(void)
{
    struct compiled_cache *cache = mem_zalloc(sizeof(*cache));
    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

void compiled_cache_free(struct compiled_cache *cache)
{
    for (size_t i = 0; i < TYPES_MAX; i++)
        compiled_release(&cache->newest[i]);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}
