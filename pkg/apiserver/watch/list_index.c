/* See list_index.h. */
#include "watch/list_index.h"

#include "base/find.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "context/call.h"
#include "watch/list_past.h"

#define INDEXES 16
#define MEMORY_MAX ((size_t)16 * 1024 * 1024) /* of all together */
#define WORTH_BYTES ((size_t)256 * 1024)      /* fewer bytes of objects are as quickly looked at */
#define CHANGES_BYTES ((size_t)512 * 1024)    /* are read to catch up, on the thread of a connection */
#define CHANGE_BYTES 1024                     /* each counts for so many more than it has */
#define FEW_PART 4                            /* of the objects: more are quicker walked than fetched */
#define ANY 0                                 /* as a hash */

/* Stands before "namespace" NUL "name" NUL. */
struct entry {
    uint32_t hash; /* of the value; ANY: the object could not be read */
    uint32_t len;
};

/* A search, with what its telltale says. */
struct sought {
    struct list_search search;
    size_t name_len;
    uint32_t hash;
};

struct list_index {
    struct sought sought;  /* by who makes it */
    char *about;           /* what tells it from the others */
    uint64_t first_rv, rv; /* it holds for the positions between them */
    size_t objects, bytes; /* that there were at first, … */
    size_t first_len;      /* … and their entries */
    struct buf entries;
    uint64_t used; /* the greater, the later */
};

struct list_indexes {
    pthread_mutex_t lock;
    struct list_index *all[INDEXES]; /* NULL: free */
    uint64_t uses;
};

struct list_indexes *list_indexes_new(void)
{
    struct list_indexes *indexes = mem_zalloc(sizeof(*indexes));
    pthread_mutex_init(&indexes->lock, NULL);
    return indexes;
}

void list_indexes_free(struct list_indexes *indexes)
{
    if (!indexes)
        return;
    for (size_t i = 0; i < INDEXES; i++)
        list_index_free(indexes->all[i]);
    pthread_mutex_destroy(&indexes->lock);
    free(indexes);
}

/* ---- entries ---- */

/* Of the name with its quotes and the colon; 0: the telltale has none. */
static size_t name_len(const struct list_search *search)
{
    const char *end = *search->telltale == '"' ? strstr(search->telltale, "\":") : NULL;
    return end ? (size_t)(end - search->telltale) + 2 : 0;
}

/* Of the string that begins there, up to the next quote: what is sought has no escaped ones. */
static uint32_t hash_value(const char *at, const char *end)
{
    const char *text = at + 1, *quote = memchr(text, '"', (size_t)(end - text));
    uint32_t hash = fnv32(text, (size_t)((quote ?: end) - text));
    return hash == ANY ? 1 : hash;
}

static struct sought sought_by(const struct list_search *search)
{
    size_t len = name_len(search);
    const char *value = search->telltale + len;
    return (struct sought){*search, len, *value ? hash_value(value, value + strlen(value)) : ANY};
}

static bool may_be(uint32_t hash, uint32_t sought)
{
    return hash == sought || hash == ANY || sought == ANY;
}

static void put_entry(struct buf *entries, uint32_t hash, const struct resource_key *key)
{
    size_t namespace = strlen(key->namespace) + 1, name = strlen(key->name) + 1;
    struct entry entry = {hash, (uint32_t)(namespace + name)};
    buf_append(entries, &entry, sizeof(entry));
    buf_append(entries, key->namespace, namespace);
    buf_append(entries, key->name, name);
}

/* One entry wherever the name has a string for its value. Returns whether the object may match. */
static bool put_object(struct buf *entries, const struct sought *sought, const struct state_object *object)
{
    const struct list_search *search = &sought->search;
    buf_auto struct buf opened = BUF_INIT;
    bool sealed = object->encoding == TX_CONTENT_SEALED, matches = false;
    if (sealed && !object_show(search->server, object, &opened)) {
        put_entry(entries, ANY, &object->key);
        return true;
    }
    const char *at = sealed ? opened.data : (const char *)object->content;
    size_t len = sealed ? opened.len : object->content_len, name = sought->name_len;
    if (search->of_labels && !(at = object_labels_text(at, &len)))
        return false;
    for (const char *end = at + len; (at = find_bytes(at, (size_t)(end - at), search->telltale, name));) {
        at += name;
        if (at == end || *at != '"')
            continue;
        uint32_t hash = hash_value(at, end);
        put_entry(entries, hash, &object->key);
        matches |= may_be(hash, sought->hash);
    }
    return matches;
}

/* ---- the table; the lock is held ---- */

static char *about(const struct list_search *search)
{
    return mem_printf("%s/%s/%d%.*s%s", search->kind->group, search->kind->plural, search->of_labels,
                      (int)name_len(search), search->telltale, search->namespace);
}

/* NULL: there is none. */
static struct list_index **place_of(struct list_indexes *indexes, const char *name)
{
    for (size_t i = 0; i < INDEXES; i++)
        if (indexes->all[i] && !strcmp(indexes->all[i]->about, name))
            return &indexes->all[i];
    return NULL;
}

static void drop(struct list_index **place)
{
    list_index_free(*place);
    *place = NULL;
}

/* A free place with room for so many bytes, at the cost of those that were not used for the longest time. */
static struct list_index **make_room(struct list_indexes *indexes, size_t bytes)
{
    for (;;) {
        struct list_index **empty = NULL, **oldest = NULL;
        size_t taken = 0;
        for (struct list_index **place = indexes->all; place < indexes->all + INDEXES; place++) {
            if (!*place)
                empty = place;
            else if (!oldest || (*place)->used < (*oldest)->used)
                oldest = place;
            taken += *place ? (*place)->entries.len : 0;
        }
        if (!oldest || (empty && taken + bytes <= MEMORY_MAX))
            return empty;
        drop(oldest);
    }
}

/* ---- making one ---- */

struct list_index *list_index_new(const struct list_search *search)
{
    if (!name_len(search))
        return NULL;
    struct list_index *index = mem_zalloc(sizeof(*index));
    index->sought = sought_by(search);
    index->first_rv = index->rv = search->rv;
    return index;
}

bool list_index_add(struct list_index *index, const struct state_object *object)
{
    size_t before = index->entries.len;
    index->objects++;
    index->bytes += object->content_len;
    bool matches = put_object(&index->entries, &index->sought, object);
    if (before > MEMORY_MAX) /* it will not be kept */
        index->entries.len = before;
    return matches;
}

void list_index_keep(struct list_index *index)
{
    struct list_indexes *indexes = index->sought.search.server->indexes;
    if (index->bytes < WORTH_BYTES || index->entries.len > MEMORY_MAX) {
        list_index_free(index);
        return;
    }
    index->about = about(&index->sought.search);
    index->sought = (struct sought){0};
    index->first_len = index->entries.len;
    pthread_mutex_lock(&indexes->lock);
    struct list_index **before = place_of(indexes, index->about);
    if (before)
        drop(before);
    index->used = ++indexes->uses;
    *make_room(indexes, index->entries.len) = index;
    pthread_mutex_unlock(&indexes->lock);
}

void list_index_free(struct list_index *index)
{
    if (!index)
        return;
    buf_free(&index->entries);
    free(index->about);
    free(index);
}

/* ---- what has changed since ---- */

struct changes {
    struct sought sought;
    struct buf entries;
    size_t bytes;
};

static bool on_change(void *arg, const struct state_change *change)
{
    struct changes *changes = arg;
    const struct list_search *search = &changes->sought.search;
    const struct resource_key *key = &change->object.key;
    changes->bytes += change->object.content_len + CHANGE_BYTES;
    if (change->type != STATE_DELETED && !strcmp(key->resource, search->kind->plural) &&
        !strcmp(key->group, search->kind->group) &&
        (!*search->namespace || !strcmp(key->namespace, search->namespace)))
        put_object(&changes->entries, &changes->sought, &change->object);
    return changes->bytes <= CHANGES_BYTES;
}

/* False: they are too many or no longer kept, or one of the two positions is of a branch that was left. */
static bool read_changes(struct changes *changes, uint64_t since)
{
    struct ledger *ledger = changes->sought.search.server->ledger;
    uint64_t rv = changes->sought.search.rv, branch = ledger_branch(ledger);
    struct err err;
    return since == rv ||
           (ledger_position(ledger, rv) == LEDGER_POSITION_KNOWN &&
            !ledger_history(ledger, since, rv > since ? rv : since, on_change, changes, &err) &&
            changes->bytes <= CHANGES_BYTES && branch == ledger_branch(ledger));
}

/* Unless somebody else was quicker. One that has doubled is better made anew. */
static void catch_up(const struct changes *changes, const char *name, uint64_t first_rv, uint64_t since)
{
    struct list_indexes *indexes = changes->sought.search.server->indexes;
    pthread_mutex_lock(&indexes->lock);
    struct list_index **place = place_of(indexes, name), *index = place ? *place : NULL;
    if (index && index->first_rv == first_rv && index->rv == since) {
        buf_append(&index->entries, changes->entries.data, changes->entries.len);
        index->rv = changes->sought.search.rv;
        *place = NULL;
        if (index->entries.len > 2 * index->first_len || index->entries.len > MEMORY_MAX)
            list_index_free(index);
        else
            *make_room(indexes, index->entries.len) = index;
    }
    pthread_mutex_unlock(&indexes->lock);
}

/* ---- finding ---- */

/* False: they are more than `most`. */
static bool collect(const struct buf *entries, const struct list_search *search, size_t most,
                    struct list_keys *out)
{
    uint32_t sought = sought_by(search).hash;
    struct entry entry;
    for (size_t at = 0; at < entries->len; at += sizeof(entry) + entry.len) {
        memcpy(&entry, entries->data + at, sizeof(entry));
        if (!may_be(entry.hash, sought))
            continue;
        if (out->count == most)
            return false;
        if (out->count == out->cap) {
            out->cap = out->cap ? 2 * out->cap : 16;
            out->keys = mem_reallocarray(out->keys, out->cap, sizeof(*out->keys));
        }
        const char *namespace = entries->data + at + sizeof(entry);
        struct resource_key key = {search->kind->group, search->kind->plural, namespace,
                                   namespace + strlen(namespace) + 1};
        out->keys[out->count] = (struct buf)BUF_INIT;
        key_encode(&out->keys[out->count++], &key);
    }
    return true;
}

static int compare_keys(const void *a, const void *b)
{
    return key_bytes_compare(a, b);
}

static void sort_keys(struct list_keys *found)
{
    size_t count = 0;
    if (found->count > 1)
        qsort(found->keys, found->count, sizeof(*found->keys), compare_keys);
    for (size_t i = 0; i < found->count; i++) {
        if (count && !key_bytes_compare(&found->keys[count - 1], &found->keys[i]))
            buf_free(&found->keys[i]);
        else
            found->keys[count++] = found->keys[i];
    }
    found->count = count;
}

bool list_index_find(const struct list_search *search, struct list_keys *out)
{
    struct list_indexes *indexes = search->server->indexes;
    struct changes changes = {.sought = sought_by(search)};
    mem_auto char *name = about(search);
    *out = (struct list_keys){0};
    pthread_mutex_lock(&indexes->lock);
    struct list_index **place = place_of(indexes, name), *index = place ? *place : NULL;
    bool found = index && index->first_rv <= search->rv &&
                 collect(&index->entries, search, index->objects / FEW_PART, out);
    uint64_t first_rv = found ? index->first_rv : 0, since = found ? index->rv : 0;
    if (found)
        index->used = ++indexes->uses;
    pthread_mutex_unlock(&indexes->lock);
    found = found && read_changes(&changes, since) && collect(&changes.entries, search, SIZE_MAX, out);
    if (found && search->rv > since)
        catch_up(&changes, name, first_rv, since);
    buf_free(&changes.entries);
    if (found)
        sort_keys(out);
    else
        list_keys_free(out);
    return found;
}

void list_keys_free(struct list_keys *keys)
{
    for (size_t i = 0; i < keys->count; i++)
        buf_free(&keys->keys[i]);
    free(keys->keys);
    *keys = (struct list_keys){0};
}
