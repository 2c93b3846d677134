/* See claim_sums.h. */
#include "blockstore/claim_sums.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

static struct tx_claim *sum_of(struct claim_sums *sums, const char *node)
{
    uint32_t at = bytemap_get(&sums->map, node, strlen(node));
    if (at != BYTEMAP_NONE)
        return &sums->items[at].sum;
    if (sums->count == sums->cap) {
        sums->cap = sums->cap ? 2 * sums->cap : 16;
        sums->items = mem_reallocarray(sums->items, sums->cap, sizeof(*sums->items));
    }
    struct state_claim_total *item = &sums->items[sums->count];
    *item = (struct state_claim_total){.node = mem_strdup(node)};
    bytemap_set(&sums->map, item->node, strlen(node), (uint32_t)sums->count++);
    return &item->sum;
}

void claim_sums_add(struct claim_sums *sums, const struct state_object *object)
{
    const struct tx_claim *claim = &object->claim;
    if (!claim->node || (!strcmp(object->key.resource, "nodes") && !*object->key.group))
        return;
    struct tx_claim *sum = sum_of(sums, claim->node);
    /* Unsigned, since nothing is checked yet. */
    sum->cpu_milli = (int64_t)((uint64_t)sum->cpu_milli + (uint64_t)claim->cpu_milli);
    sum->memory_bytes = (int64_t)((uint64_t)sum->memory_bytes + (uint64_t)claim->memory_bytes);
    sum->pods = (int64_t)((uint64_t)sum->pods + (uint64_t)claim->pods);
}

const struct tx_claim *claim_sums_find(const struct claim_sums *sums, const void *node, size_t len)
{
    uint32_t at = bytemap_get(&sums->map, node, len);
    return at == BYTEMAP_NONE ? NULL : &sums->items[at].sum;
}

void claim_sums_free(struct claim_sums *sums)
{
    for (size_t i = 0; i < sums->count; i++)
        free((char *)sums->items[i].node);
    free(sums->items);
    bytemap_free(&sums->map);
    *sums = (struct claim_sums){.count = 0};
}
