/*
 * The timers of a metered connection (docs/internals/metered-links.md). Pure; times are monotonic.
 *
 * An idle connection has rare heartbeats and a long timeout. One that is in use has the usual heartbeats, and
 * whoever sends something expects a sign of life soon. So no write waits for the long timeout.
 */
#ifndef KATENA_PEER_METER_PLAN_H
#define KATENA_PEER_METER_PLAN_H

#include <stdbool.h>
#include <stdint.h>

struct meter_times {
    int64_t heartbeat_us, silence_us; /* of an unmetered connection with this round trip */
    bool leads;                       /* of the two ends, this one sends its heartbeat first */
    int64_t received_us, sent_us;     /* the last byte */
    int64_t stamped_us;               /* the last heartbeat or answer that was sent */
    int64_t used_us;                  /* the last message of the chain in either direction; 0: none */
    int64_t awaited_us;               /* since when a sign of life is expected; void once one has come */
};

enum meter_step {
    METER_WAIT,
    METER_BEAT,  /* send a heartbeat */
    METER_PROBE, /* send one, and expect the answer soon */
    METER_CLOSE,
};

enum meter_step meter_plan(const struct meter_times *times, int64_t now_us);

/* The pause between attempts to find a metered peer that has been missing for so long. */
int64_t meter_retry_us(int64_t missing_us);

#endif
