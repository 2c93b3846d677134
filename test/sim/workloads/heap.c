/*
 * Small blocks of memory for the whole process, from one list for each size. The nodes spend a quarter of
 * their time in glibc's allocator otherwise, which merges blocks to keep a long-lived process small. Large
 * blocks stay glibc's, and a sanitizer keeps its own allocator. See system.h.
 */
#include "system.h"

#ifndef KATENA_WATCHED_MALLOC

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define GRAIN 16
#define EXACT_MAX 1024 /* larger sizes are rounded up to a power of two */
#define SMALL_MAX 16384
#define SLAB_SIZE ((size_t)32 << 10) /* its blocks have one size */
#define SLABS_MAX ((size_t)1 << 16)
#define FREE_MARK UINT64_C(0xf4eeb10cf4eeb10c)

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *block, size_t size);
void __libc_free(void *block);

struct free_block {
    struct free_block *next;
    uint64_t mark; /* shows a second free, and some writes after the first */
};

static char *slabs;
static size_t slab_count;
static uint16_t grains_of_slab[SLABS_MAX];
static struct free_block *free_blocks[SMALL_MAX / GRAIN + 1]; /* by grains */

static void put(struct free_block *block, size_t grains)
{
    *block = (struct free_block){free_blocks[grains], FREE_MARK};
    free_blocks[grains] = block;
}

static __attribute__((noinline)) void add_slab(size_t grains)
{
    if (!slabs) {
        slabs = mmap(NULL, SLABS_MAX * SLAB_SIZE, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        madvise(slabs, SLABS_MAX * SLAB_SIZE, MADV_HUGEPAGE);
    }
    if (slabs == MAP_FAILED || slab_count == SLABS_MAX)
        abort();
    char *slab = slabs + slab_count * SLAB_SIZE;
    grains_of_slab[slab_count++] = (uint16_t)grains;
    for (size_t i = SLAB_SIZE / (grains * GRAIN); i-- > 0;)
        put((struct free_block *)(slab + i * grains * GRAIN), grains);
}

static size_t grains_for(size_t size)
{
    if (size > EXACT_MAX)
        size = (size_t)1 << (64 - __builtin_clzll(size - 1));
    return (size + GRAIN - 1) / GRAIN;
}

/* 0: the block is glibc's, or NULL. */
static size_t grains_of(const void *block)
{
    size_t slab = ((uintptr_t)block - (uintptr_t)slabs) / SLAB_SIZE;
    return slab < slab_count ? grains_of_slab[slab] : 0;
}

static inline void *take(size_t size)
{
    size_t grains = grains_for(size);
    if (__builtin_expect(!free_blocks[grains], 0))
        add_slab(grains);
    struct free_block *block = free_blocks[grains];
    assert(block->mark == FREE_MARK);
    free_blocks[grains] = block->next;
    __builtin_prefetch(block->next, 1);
    block->mark = 0;
    return block;
}

void *malloc(size_t size)
{
    return size && size <= SMALL_MAX ? take(size) : __libc_malloc(size);
}

void free(void *block)
{
    size_t grains = grains_of(block);
    if (!grains) {
        __libc_free(block);
        return;
    }
    assert(((struct free_block *)block)->mark != FREE_MARK);
    put(block, grains);
}

void *calloc(size_t count, size_t size)
{
    size_t total;
    if (__builtin_mul_overflow(count, size, &total) || !total || total > SMALL_MAX)
        return __libc_calloc(count, size);
    return memset(take(total), 0, total);
}

void *realloc(void *block, size_t size)
{
    size_t room = grains_of(block) * GRAIN;
    if (!room)
        return block ? __libc_realloc(block, size) : malloc(size);
    if (size <= room)
        return block;
    void *larger = malloc(size);
    if (larger) {
        memcpy(larger, block, room);
        free(block);
    }
    return larger;
}

#endif
