/* Keeps an agent's time at that of its server (docs/internals/clocks.md#agents). With the uplink's lock. */
#include "uplink/uplink_internal.h"

#include "base/clock.h"
#include "base/clock_agreed.h"
#include "base/log.h"
#include "codec/json.h"

#define TIME_MAX_US (INT64_MAX / 4)

static int64_t host_ahead_us(void)
{
    return clock_host_us() - clock_wall_us();
}

json_t *uplink__describe_time(void)
{
    return json_pack("{sI sI sI}", "uptime", (json_int_t)clock_uptime_us(), "time",
                     (json_int_t)clock_wall_us(), "hostAhead", (json_int_t)(host_ahead_us() / SECOND_US));
}

static void go_by(int64_t time_us)
{
    int64_t uptime_us = clock_uptime_us(), host_us = clock_host_us();
    bool agrees = llabs(time_us - host_us) <= CLOCK_AGREE_US;
    clock_set_fd();
    clock_agree(&(struct clock_setting){(agrees ? host_us : time_us) - uptime_us, host_us - uptime_us,
                                        .guarded = true});
    if (!agrees)
        log_warn("clock", "the host's clock is off by %+.0f s: katena goes by the time of the servers",
                 (double)(host_us - time_us) / 1e6);
}

/* The server has read its clock at some time between the question and now. */
bool uplink__take_time(const json_t *reply)
{
    int64_t asked_us = json_int_or(-1, reply, "uptime"), time_us = json_int_or(0, reply, "time");
    if (asked_us < 0 || asked_us > clock_uptime_us() || time_us <= 0 || time_us > TIME_MAX_US)
        return false;
    int64_t error_us = (clock_uptime_us() - asked_us) / 2, own_us = clock_wall_us();
    bool differs = llabs(time_us + error_us - own_us) > CLOCK_AGREE_US + error_us;
    go_by(differs ? time_us + error_us : own_us);
    return differs;
}

bool uplink__note_clock_set(void)
{
    bool was_set = clock_was_set();
    if (was_set)
        go_by(clock_wall_us());
    return was_set;
}
