/* See retained_ids.h. */
#include "blockstore/retained_ids.h"

#include "chain/wire.h"

#include <string.h>

#define TRAIL_SIZE (TX_KEY_SIZE + 3 * 8)

static struct trail *place_of(struct retained_ids *trails, const uint8_t producer[TX_KEY_SIZE])
{
    struct trail *oldest = trails->items;
    for (struct trail *trail = trails->items; trail < trails->items + trails->count; trail++) {
        if (!memcmp(trail->producer, producer, TX_KEY_SIZE))
            return trail;
        if (trail->made < oldest->made)
            oldest = trail;
    }
    return trails->count < RETAINED_IDS_MAX ? &trails->items[trails->count++] : oldest;
}

void retained_ids_pass(struct retained_ids *trails, const struct block_header *header)
{
    for (struct trail *trail = trails->items; trail < trails->items + trails->count; trail++) {
        if (trail->after >= TRAIL_AFTER)
            continue;
        trail->after += 1 + (uint64_t)header->tx_count;
        trail->until = header->height;
    }
    struct trail *own = place_of(trails, header->producer);
    *own = (struct trail){.made = header->height, .until = header->height};
    memcpy(own->producer, header->producer, TX_KEY_SIZE);
}

static bool is_among(const uint8_t key[TX_KEY_SIZE], const uint8_t *keys, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!memcmp(key, keys + i * TX_KEY_SIZE, TX_KEY_SIZE))
            return true;
    return false;
}

void retained_ids_keep(struct retained_ids *trails, const uint8_t *keys, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < trails->count; i++)
        if (is_among(trails->items[i].producer, keys, count))
            trails->items[kept++] = trails->items[i];
    trails->count = kept;
}

bool retained_ids_cover(const struct retained_ids *trails, uint64_t height)
{
    for (const struct trail *trail = trails->items; trail < trails->items + trails->count; trail++)
        if (height + TRAIL_BEFORE >= trail->made && height <= trail->until)
            return true;
    return false;
}

void retained_ids_encode(struct buf *out, const struct retained_ids *trails)
{
    for (const struct trail *trail = trails->items; trail < trails->items + trails->count; trail++) {
        buf_append(out, trail->producer, TX_KEY_SIZE);
        wire_put_u64(out, trail->made);
        wire_put_u64(out, trail->until);
        wire_put_u64(out, trail->after);
    }
}

bool retained_ids_decode(struct retained_ids *out, const void *bytes, size_t len)
{
    if (len % TRAIL_SIZE || len / TRAIL_SIZE > RETAINED_IDS_MAX)
        return false;
    struct wire_reader in = wire_reader(bytes, len);
    out->count = len / TRAIL_SIZE;
    for (struct trail *trail = out->items; trail < out->items + out->count; trail++) {
        wire_get_copy(&in, trail->producer, TX_KEY_SIZE);
        trail->made = wire_get_u64(&in);
        trail->until = wire_get_u64(&in);
        trail->after = wire_get_u64(&in);
    }
    return true;
}
