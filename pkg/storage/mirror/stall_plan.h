/*
 * Whether the I/O of a DRBD device hangs: it has requests that do not wait for the peer, and has completed
 * none for some time. Either its disk hangs, or DRBD 8.4 has lost a flush that the disk completed while I/O
 * was suspended. Pure.
 */
#ifndef KATENA_MIRROR_STALL_PLAN_H
#define KATENA_MIRROR_STALL_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#define STALL_US INT64_C(30000000)

/* Begins as zeros. */
struct stall {
    uint64_t completed; /* at the last look */
    int64_t since_us;   /* monotonic; 0: it had no requests */
};

/* status: the text of /proc/drbd. Also updates the stall. */
bool stall_update(struct stall *stall, const char *status, int minor, int64_t now_us);

#endif
