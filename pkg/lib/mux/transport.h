/*
 * Tells a silent peer from one whose data is held up in the TCP connection below a mux. On a slow link that
 * is full, segments can keep arriving for many seconds behind one that was lost, and none of them can be
 * read.
 *
 * For the thread of mux_run. Times are monotonic.
 */
#ifndef KATENA_MUX_TRANSPORT_H
#define KATENA_MUX_TRANSPORT_H

#include <stdint.h>

#define MUX_TRANSPORT_TIMEOUTS 4 /* for so many timeouts, at most, unreadable data counts */

struct mux_transport {
    int fd;             /* -1: there is none */
    uint64_t received;  /* a counter that grows with new data, in order or not, … */
    int64_t counted_us; /* … and when it was read */
    int64_t active_us;  /* new data has arrived after this time */
};

/* Returns when the connection times out, if the mux last read something at heard_us. *next_us gets the latest
 * time for the next call. A peer that sends nothing times out at heard_us + timeout_us. */
int64_t mux_transport_deadline(struct mux_transport *t, int64_t heard_us, int64_t timeout_us, int64_t now_us,
                               int64_t *next_us);

#endif
