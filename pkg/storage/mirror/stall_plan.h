/* Whether the I/O of a replica has stopped without DRBD's noticing. Pure. */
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

struct stall_view {
    const char *status; /* the text of /proc/drbd */
    int minor;
    uint64_t in_flight, completed; /* requests of the device above DRBD, which also has the flushes */
    int64_t now_us;
};

/* Whether it has requests that do not wait for the peer, and has completed none for some time. Also updates
 * the stall. */
bool stall_update(struct stall *stall, const struct stall_view *view);

#endif
