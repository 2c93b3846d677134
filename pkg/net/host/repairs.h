/*
 * What one pass over the host has repaired, and the limit on how often passes may do that, so that the node
 * never fights another program in a tight loop. Pure; the owner does the locking.
 */
#ifndef KATENA_HOST_REPAIRS_H
#define KATENA_HOST_REPAIRS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

/* Two lists of names with commas, of bounded length. */
struct repairs {
    struct buf done, failed;
};

/* error: 0 or the errno of the attempt. EEXIST means that somebody else was faster, and is not noted. */
void repairs_note(struct repairs *repairs, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void repairs_free(struct repairs *repairs);
#define repairs_auto __attribute__((cleanup(repairs_free)))

/* A token bucket: REPAIR_BURST passes that repair something may follow each other at once, and then one in
 * REPAIR_REFILL_US. All zeros is a full bucket. */
#define REPAIR_BURST 20
#define REPAIR_REFILL_US INT64_C(5000000)
struct repair_limit {
    int64_t full_us; /* when it is full again */
    bool exhausted;  /* it has been empty, and is not yet half full again */
};

/* After each pass. Returns the earliest time of the next one. */
int64_t repair_limit_count(struct repair_limit *limit, bool repaired, int64_t now_us);

#endif
