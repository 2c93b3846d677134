/* See rows.h. */
#include "usage/rows.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define GROWTH 8 /* rows */

static void resize(struct usage_rows *rows, size_t count)
{
    size_t capacity = count < GROWTH ? count : (count + GROWTH - 1) / GROWTH * GROWTH;
    if (!count) {
        free(rows->items);
        rows->items = NULL;
    } else if (capacity > rows->capacity || capacity + GROWTH < rows->capacity) {
        rows->items = mem_reallocarray(rows->items, capacity, sizeof(*rows->items));
    } else {
        capacity = rows->capacity;
    }
    rows->count = (uint16_t)count;
    rows->capacity = (uint16_t)capacity;
}

size_t usage_rows_find(const struct usage_rows *rows, int64_t slot)
{
    size_t low = 0, high = rows->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (rows->items[middle].slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void usage_rows_add(struct usage_rows *rows, const struct usage_row *row)
{
    size_t at = usage_rows_find(rows, row->slot), later = rows->count - at;
    if (!later || rows->items[at].slot != row->slot) {
        resize(rows, (size_t)rows->count + 1);
        assert(rows->items);
        memmove(rows->items + at + 1, rows->items + at, later * sizeof(*row));
        rows->items[at] = *row;
        return;
    }
    struct usage_row *sum = &rows->items[at];
    for (size_t m = 0; m < USAGE_METRICS; m++) {
        int count = sum->counts[m] + row->counts[m];
        sum->sums[m] += row->sums[m];
        sum->counts[m] = count < UINT8_MAX ? (uint8_t)count : UINT8_MAX;
    }
}

void usage_rows_keep(struct usage_rows *rows, int64_t first, int64_t last)
{
    size_t begin = usage_rows_find(rows, first), count = usage_rows_find(rows, last + 1) - begin;
    if (begin)
        memmove(rows->items, rows->items + begin, count * sizeof(*rows->items));
    resize(rows, count);
}
