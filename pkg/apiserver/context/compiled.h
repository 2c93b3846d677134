/*
 * Objects that many requests consult, such as the configurations of webhooks: parsed and compiled once for
 * each version. Who asks gets just those of his snapshot, so one holds from the moment at which its write is
 * answered, and after a switch of chains there is nothing to follow. Where there are none, that costs one
 * look into the store.
 *
 * Threads: any. A set never changes, and neither may what it has.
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
