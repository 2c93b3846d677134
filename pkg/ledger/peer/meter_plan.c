/* See meter_plan.h. */
#include "peer/meter_plan.h"

#include "codec/metered.h"

#include <sys/param.h>

/* In heartbeats of an unmetered connection. */
#define IDLE_BEATS (METERED_HEARTBEAT_US / 1000000)
#define SILENT_BEATS (METERED_SILENCE_US / 1000000)
#define IN_USE_BEATS 3
#define ANSWER_BEATS 5 /* a cellular modem takes seconds to wake up */

enum meter_step meter_plan(const struct meter_times *t, int64_t now_us)
{
    int64_t beat_us = t->heartbeat_us, pause_us = t->leads ? beat_us : beat_us + beat_us / 8;
    bool overdue = t->awaited_us > t->received_us &&
                   now_us - t->awaited_us >= MAX(t->silence_us, ANSWER_BEATS * beat_us);
    if (overdue || now_us - t->received_us >= SILENT_BEATS * beat_us)
        return METER_CLOSE;
    bool in_use = t->used_us && now_us - t->used_us < IN_USE_BEATS * beat_us;
    bool both_ways = now_us - MIN(t->sent_us, t->received_us) < pause_us;
    bool due = now_us - t->stamped_us >= (both_ways ? IN_USE_BEATS : 1) * pause_us;
    if (in_use && due)
        return METER_PROBE;
    return now_us - t->stamped_us >= IDLE_BEATS * pause_us ? METER_BEAT : METER_WAIT;
}

int64_t meter_retry_us(int64_t missing_us)
{
    return MIN(missing_us / 2, METERED_HEARTBEAT_US);
}
