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
#define CHAIN 48 /* blocks of a full bin: some 32 KiB for a thread that works with values */
/* Of a size in the store, 256 KiB in all. More would not stay in the processor's cache, and then blocks in no
 * order cost more than malloc's, which it joins. */
#define CHAINS_MAX 8

struct block {
    struct block *next;
};

struct bin {
    struct block *first;
    unsigned room; /* for further blocks; none before its first use, and after the thread's end */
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

static void *pop(struct bin *bin)
{
    struct block *block = bin->first;
    bin->first = block->next;
    bin->room++;
    return block;
}

static void push(struct bin *bin, struct block *block)
{
    block->next = bin->first;
    bin->first = block;
    bin->room--;
}

/* This and the next are the rare cases, apart so that the usual ones are a few instructions. */
__attribute__((noinline)) static void *take_from_store(size_t i, size_t size)
{
    struct block *chain = i < BINS && may_keep() ? shelf_take(&store[i]) : NULL;
    if (!chain)
        return mem_alloc(size);
    kept.bins[i] = (struct bin){.first = chain};
    return pop(&kept.bins[i]);
}

__attribute__((noinline)) static void give_to_store(size_t i, void *p)
{
    if (i >= BINS || !may_keep()) {
        free(p);
        return;
    }
    if (kept.bins[i].first)
        shelf_put(&store[i], kept.bins[i].first);
    kept.bins[i] = (struct bin){.room = CHAIN};
    push(&kept.bins[i], p);
}

static void *take(size_t size)
{
    size_t i = size <= 24 ? 0 : (size - 24 + STEP - 1) / STEP;
    return i < BINS && kept.bins[i].first ? pop(&kept.bins[i]) : take_from_store(i, size);
}

static void give(void *p)
{
    size_t usable = malloc_usable_size(p), i = usable < 24 ? BINS : (usable - 24) / STEP;
    if (i < BINS && kept.bins[i].room)
        push(&kept.bins[i], p);
    else
        give_to_store(i, p);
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
