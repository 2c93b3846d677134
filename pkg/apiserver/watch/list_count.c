/* See list_count.h. */
#include "watch/list_count.h"

#include "base/mem.h"
#include "context/call.h"

#define ENTRIES 32
#define CHANGES_MIN 1000 /* looked at, … */
#define CHANGES_PART 8   /* … or that part of the objects: beyond it, counting them anew is no slower */

struct entry {
    char *group, *resource, *namespace; /* NULL: free */
    uint64_t rv;
    int64_t count;
    uint64_t used; /* the greater, the later */
};

struct list_counts {
    pthread_mutex_t lock;
    struct entry entries[ENTRIES];
    uint64_t uses;
};

struct list_counts *list_counts_new(void)
{
    struct list_counts *counts = mem_zalloc(sizeof(*counts));
    pthread_mutex_init(&counts->lock, NULL);
    return counts;
}

static void entry_clear(struct entry *entry)
{
    free(entry->group);
    free(entry->resource);
    free(entry->namespace);
    *entry = (struct entry){0};
}

void list_counts_free(struct list_counts *counts)
{
    if (!counts)
        return;
    for (size_t i = 0; i < ENTRIES; i++)
        entry_clear(&counts->entries[i]);
    pthread_mutex_destroy(&counts->lock);
    free(counts);
}

static bool is_about(const struct entry *entry, const struct schema_kind *kind, const char *namespace)
{
    return entry->resource && !strcmp(entry->resource, kind->plural) && !strcmp(entry->group, kind->group) &&
           !strcmp(entry->namespace, namespace);
}

/* The entry, or the one that was not used for the longest time. The lock is held. */
static struct entry *find(struct list_counts *counts, const struct schema_kind *kind, const char *namespace)
{
    struct entry *oldest = counts->entries;
    for (struct entry *e = counts->entries; e < counts->entries + ENTRIES; e++) {
        if (is_about(e, kind, namespace))
            return e;
        if (e->used < oldest->used)
            oldest = e;
    }
    return oldest;
}

/* ---- what has changed since ---- */

struct tally {
    const struct schema_kind *kind;
    const char *namespace;
    int64_t more;
    int64_t left; /* changes that may still be looked at */
};

static bool on_change(void *arg, const struct state_change *change)
{
    struct tally *tally = arg;
    const struct resource_key *key = &change->object.key;
    if (tally->left-- <= 0)
        return false;
    if (strcmp(key->resource, tally->kind->plural) != 0 || strcmp(key->group, tally->kind->group) != 0 ||
        (*tally->namespace && strcmp(key->namespace, tally->namespace) != 0))
        return true;
    tally->more += (change->type == STATE_ADDED) - (change->type == STATE_DELETED);
    return true;
}

int64_t list_count_get(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                       uint64_t rv)
{
    struct list_counts *counts = server->counts;
    struct err err = {0};
    pthread_mutex_lock(&counts->lock);
    const struct entry *found = find(counts, kind, namespace);
    uint64_t since = found->rv;
    int64_t count = found->count;
    bool known = is_about(found, kind, namespace) && since <= rv;
    pthread_mutex_unlock(&counts->lock);
    if (!known)
        return -1;
    if (since == rv)
        return count;
    struct tally tally = {.kind = kind, .namespace = namespace, .left = CHANGES_MIN + count / CHANGES_PART};
    /* Fails when the entry is of a branch that was left, or too old. */
    if (ledger_history(server->ledger, since, rv, on_change, &tally, &err) || tally.left < 0)
        return -1;
    list_count_put(server, kind, namespace, rv, count + tally.more);
    return count + tally.more;
}

void list_count_put(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                    uint64_t rv, int64_t count)
{
    struct list_counts *counts = server->counts;
    pthread_mutex_lock(&counts->lock);
    struct entry *entry = find(counts, kind, namespace);
    if (!is_about(entry, kind, namespace)) {
        entry_clear(entry);
        entry->group = mem_strdup(kind->group);
        entry->resource = mem_strdup(kind->plural);
        entry->namespace = mem_strdup(namespace);
    }
    entry->rv = rv;
    entry->count = count;
    entry->used = ++counts->uses;
    pthread_mutex_unlock(&counts->lock);
}
