/* Clocks and sleeps in virtual time. See system.h. */
#include "system.h"

#include <unistd.h>

#define UPTIME_US (1000 * SECOND) /* the product takes a monotonic time of 0 for "not set" */
#define SYNC_MIN_US 300
#define SYNC_MAX_US 3000

int64_t system_wall_us(int64_t at_us)
{
    return EPOCH_S * SECOND + at_us + (fiber_host() ? fiber_host()->skew_us : 0);
}

static int64_t origin_us(clockid_t clock)
{
    return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? system_wall_us(0) : UPTIME_US;
}

int64_t system_deadline_us(clockid_t clock, const struct timespec *until)
{
    if (until->tv_sec >= NEVER / SECOND - 1)
        return NEVER;
    return until->tv_sec * SECOND + (until->tv_nsec + 999) / 1000 - origin_us(clock);
}

WRAP(int, clock_gettime, clockid_t clock, struct timespec *out)
{
    int64_t us = origin_us(clock) + clock_tick_us();
    *out = (struct timespec){us / SECOND, us % SECOND * 1000};
    return 0;
}

WRAP(int, nanosleep, const struct timespec *time, struct timespec *left)
{
    (void)left;
    fiber_sleep(time->tv_sec * SECOND + time->tv_nsec / 1000);
    return 0;
}

WRAP(int, usleep, useconds_t us)
{
    fiber_sleep(us);
    return 0;
}

/* The disk takes its time, in which other writes gather. It loses nothing that was written. */
static int await_disk(int fd)
{
    (void)fd;
    fiber_sleep(dice_between(&chance, SYNC_MIN_US, SYNC_MAX_US));
    return 0;
}

WRAP(int, fsync, int fd)
{
    return await_disk(fd);
}

WRAP(int, fdatasync, int fd)
{
    return await_disk(fd);
}

WRAP(int, syncfs, int fd)
{
    return await_disk(fd);
}
