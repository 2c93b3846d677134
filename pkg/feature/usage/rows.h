/* The samples of one subject at one resolution, in the order of time. No I/O; one thread at a time. */
#ifndef KATENA_USAGE_ROWS_H
#define KATENA_USAGE_ROWS_H

#include "usage/series.h"

struct usage_row {
    uint32_t slot; /* Unix time divided by the step */
    float sums[USAGE_METRICS];
    uint8_t counts[USAGE_METRICS]; /* of the samples in each sum; stops at UINT8_MAX */
};

/* Zeroed, it is empty. The owner frees items. */
struct usage_rows {
    struct usage_row *items;
    uint16_t count, capacity;
};

/* Adds the sums and counts to those of the same slot. */
void usage_rows_add(struct usage_rows *rows, const struct usage_row *row);
/* Drops the rows outside of these slots, and releases their memory. */
void usage_rows_keep(struct usage_rows *rows, int64_t first, int64_t last);
/* The index of the first row at or after a slot; rows->count if there is none. */
size_t usage_rows_find(const struct usage_rows *rows, int64_t slot);

#endif
