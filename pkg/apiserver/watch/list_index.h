/*
 * In-memory indexes for lists with a selector. The first list that selects by a label or field scans every
 * object, and records each one's value. Later lists, for any value, add the chain's changes since then, and
 * read only the objects that may match.
 *
 * Entries are only ever added, so an index may name too many objects but never too few. Any thread; an index
 * under construction or a lookup result belongs to one thread.
 */
#ifndef KATENA_WATCH_LIST_INDEX_H
#define KATENA_WATCH_LIST_INDEX_H

#include "context/shared.h"

struct list_indexes;

struct list_indexes *list_indexes_new(void);
void list_indexes_free(struct list_indexes *indexes);

/* What a list looks for. The texts are borrowed, and outlive an index that is being made. */
struct list_search {
    struct api_server *server;
    const struct schema_kind *kind;
    const char *namespace; /* "" for all */
    const char *telltale;  /* selector_telltale */
    bool of_labels;
    uint64_t rv; /* of the snapshot */
};

struct list_keys {
    struct buf *keys; /* key bytes, ascending */
    size_t count, cap;
};

/* The keys of all objects that may match, and of some that do not or are gone. False, and none: to look at
 * all objects is the quicker way, or the only one. */
bool list_index_find(const struct list_search *search, struct list_keys *out);
void list_keys_free(struct list_keys *keys);

struct list_index;

/* NULL: no index can serve this search. */
struct list_index *list_index_new(const struct list_search *search);
/* For each object of the snapshot. Returns whether it may match. */
bool list_index_add(struct list_index *index, const struct state_object *object);
/* All were added. It is no longer the caller's. */
void list_index_keep(struct list_index *index);
void list_index_free(struct list_index *index);

#endif
