/*
 * See byte_queue.h. Page faults on fresh memory cost more than the copying: pages that are prefaulted
 * together take half the time of those that are touched one by one, and huge pages a seventh. If the kernel
 * supports neither, pages are faulted in one by one.
 */
#include "base/byte_queue.h"

#include "base/mem.h"

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#define SMALL ((size_t)256 * 1024)
#define HUGE ((size_t)2 * 1024 * 1024)
#define HUGE_FROM (2 * SMALL)

struct byte_slab {
    struct byte_slab *next;
    void *map;
    size_t map_size;
    char *bytes; /* in the map */
    size_t size, len, taken;
};

static void add_slab(struct byte_queue *queue)
{
    bool huge = queue->size >= HUGE_FROM;
    struct byte_slab *slab = mem_zalloc(sizeof(*slab));
    slab->size = huge ? HUGE : SMALL;
    slab->map_size = huge ? 2 * HUGE : SMALL; /* a huge page begins at a multiple of its size */
    slab->bytes = slab->map = mem_map(slab->map_size);
    if (huge) {
        slab->bytes += -(uintptr_t)slab->map % HUGE;
        madvise(slab->bytes, HUGE, MADV_HUGEPAGE);
    }
    *(queue->last ? &queue->last->next : &queue->first) = slab;
    queue->last = slab;
    queue->size += slab->size;
}

static void drop_slab(struct byte_queue *queue)
{
    struct byte_slab *slab = queue->first;
    queue->first = slab->next;
    if (!queue->first)
        queue->last = NULL;
    queue->size -= slab->size;
    munmap(slab->map, slab->map_size);
    free(slab);
}

void byte_queue_put(struct byte_queue *queue, const char *bytes, size_t len)
{
    for (size_t n; len; bytes += n, len -= n) {
        if (!queue->last || queue->last->len == queue->last->size)
            add_slab(queue);
        struct byte_slab *slab = queue->last;
        size_t begun = slab->len % (size_t)getpagesize();
        n = MIN(len, slab->size - slab->len);
        madvise(slab->bytes + slab->len - begun, begun + n, MADV_POPULATE_WRITE);
        memcpy(slab->bytes + slab->len, bytes, n);
        slab->len += n;
    }
}

void byte_queue_take(struct byte_queue *queue, char *out, size_t len)
{
    for (size_t n; len; out += n, len -= n) {
        struct byte_slab *slab = queue->first;
        assert(slab);
        n = MIN(len, slab->len - slab->taken);
        memcpy(out, slab->bytes + slab->taken, n);
        slab->taken += n;
        if (slab->taken == slab->len)
            drop_slab(queue);
    }
}

void byte_queue_free(struct byte_queue *queue)
{
    while (queue->first)
        drop_slab(queue);
}
