/* See json_memory.h. */
#include "codec/json_memory.h"

#include "base/mem.h"
#include "base/mem_cache.h"

#include <jansson.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

/* Blocks are kept by what malloc made of their size: 24, 40, 56, … bytes. */
#define STEP 16
#define BINS 8
#define CHAIN 48       /* blocks of a full bin: some 32 KiB for a thread that works with values */
#define CHAINS_MAX 128 /* of a size in the store: 4 MiB in all, the pods of a large ReplicaSet */

struct block {
    struct block *next;
};

struct bin {
    struct block *first;
    unsigned count;
};

struct kept {
    struct bin bins[BINS];
    bool known; /* the thread's end will empty them */
    bool ended;
};

/* Full bins of one size. */
struct shelf {
    pthread_mutex_t lock;
    atomic_uint count; /* changed under the lock */
    struct block *chains[CHAINS_MAX];
};

static _Thread_local struct kept kept;
static struct shelf store[BINS];
static pthread_key_t at_end;

static void free_chain(struct block *block)
{
    for (struct block *next; block; block = next) {
        next = block->next;
        free(block);
    }
}

/* NULL: there is none. */
static struct block *shelf_take(struct shelf *shelf)
{
    if (!shelf->count)
        return NULL;
    pthread_mutex_lock(&shelf->lock);
    struct block *chain = shelf->count ? shelf->chains[--shelf->count] : NULL;
    pthread_mutex_unlock(&shelf->lock);
    return chain;
}

static void shelf_put(struct shelf *shelf, struct block *chain)
{
    pthread_mutex_lock(&shelf->lock);
    bool room = shelf->count < CHAINS_MAX;
    if (room)
        shelf->chains[shelf->count++] = chain;
    pthread_mutex_unlock(&shelf->lock);
    if (!room)
        free_chain(chain);
}

static void empty_store(void)
{
    for (size_t i = 0; i < BINS; i++)
        for (unsigned n = store[i].count; n > 0; n--)
            free_chain(shelf_take(&store[i]));
}

/* Whether this thread may keep blocks. */
static bool may_keep(void)
{
    if (!kept.known) {
        kept.known = true;
        pthread_setspecific(at_end, &kept);
    }
    return !kept.ended;
}

/* Of an empty bin; false: it stays so. */
static bool refill(size_t i)
{
    struct block *chain = may_keep() ? shelf_take(&store[i]) : NULL;
    kept.bins[i] = (struct bin){chain, chain ? CHAIN : 0};
    return chain;
}

static void *take(size_t size)
{
    size_t i = size <= 24 ? 0 : (size - 24 + STEP - 1) / STEP;
    if (i >= BINS || (!kept.bins[i].first && !refill(i)))
        return mem_alloc(size);
    struct bin *bin = &kept.bins[i];
    struct block *block = bin->first;
    bin->first = block->next;
    bin->count--;
    return block;
}

/* The bin of blocks with this many bytes; BINS or more: none. */
static size_t bin_of(size_t usable)
{
    return usable < 24 ? BINS : (usable - 24) / STEP;
}

static void give(void *p)
{
    size_t i = p ? bin_of(malloc_usable_size(p)) : BINS;
    if (i >= BINS || !may_keep()) {
        free(p);
        return;
    }
    struct bin *bin = &kept.bins[i];
    if (bin->count == CHAIN) {
        shelf_put(&store[i], bin->first);
        *bin = (struct bin){0};
    }
    struct block *block = p;
    block->next = bin->first;
    bin->first = block;
    bin->count++;
}

static void end_thread(void *arg)
{
    struct kept *k = arg;
    k->ended = true;
    for (size_t i = 0; i < BINS; i++) {
        free_chain(k->bins[i].first);
        k->bins[i] = (struct bin){0};
    }
}

void json_memory_start(void)
{
#ifndef KATENA_WATCHED_MALLOC
    if (pthread_key_create(&at_end, end_thread))
        return;
    for (size_t i = 0; i < BINS; i++)
        pthread_mutex_init(&store[i].lock, NULL);
    mem_cache_on_trim(empty_store);
    json_set_alloc_funcs(take, give);
#else
    (void)end_thread;
    (void)empty_store;
    (void)take;
    (void)give;
#endif
}
