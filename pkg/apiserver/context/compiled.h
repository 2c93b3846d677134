/*
 * A cache of objects that many requests consult, such as webhook configurations: each version is parsed and
 * compiled once. A caller gets exactly those of its snapshot, so an object takes effect as soon as its write
 * is acknowledged, and a reorg needs no invalidation. If there are none, the cost is one lookup in the store.
 *
 * Threads: any. A set is immutable, and its contents must not be changed either.
 */
#ifndef KATENA_CONTEXT_COMPILED_H
#define KATENA_CONTEXT_COMPILED_H

#include "context/shared.h"

/* Static. */
struct compiled_type {
    const char *group, *resource;
    void *(*make)(
        const json_t *object); /* which outlives the product; NULL: the objects are all that is needed */
    void (*free)(void *product);
};

struct compiled {
    json_t *object;
    void *product;
};

/* All objects of a resource, in the order of their keys. NULL is the empty set. */
struct compiled_set;
size_t compiled_count(const struct compiled_set *set);
const struct compiled *compiled_at(const struct compiled_set *set, size_t index);

/* *out is a reference. ERR_CORRUPT: one of them cannot be read. */
int compiled_find(struct compiled_set **out, struct api_server *server, struct state_snapshot *snapshot,
                  const struct compiled_type *type, struct err *err);
void compiled_release(struct compiled_set **set);
#define compiled_auto __attribute__((cleanup(compiled_release)))

struct compiled_cache *compiled_cache_new(void);
void compiled_cache_free(struct compiled_cache *cache);

#endif
