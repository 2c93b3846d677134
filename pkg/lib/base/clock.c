/* See clock.h and clock_agreed.h. */
#include "base/clock.h"

#include "base/clock_agreed.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <time.h>

/* A reader that sees a part of a change gets the time before it or the one after it. */
struct agreed {
    _Atomic int64_t lead_us, host_lead_us, until_us;
    atomic_bool guarded;
};

static struct agreed own, *agreed = &own;
static atomic_int set_fd = -1;
static atomic_bool set_reported;

static int64_t clock_read_us(clockid_t id)
{
    struct timespec now;
    clock_gettime(id, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int64_t clock_host_us(void)
{
    return clock_read_us(CLOCK_REALTIME);
}

int64_t clock_uptime_us(void)
{
    return clock_read_us(CLOCK_BOOTTIME);
}

bool clock_is_impossible(int64_t host_us, int64_t reached_us)
{
    return host_us < CLOCK_EARLIEST_US && reached_us >= CLOCK_EARLIEST_US;
}

/* The thread may have been preempted between the two clocks, so a difference is measured once more. */
bool clock_was_set(void)
{
    int64_t host_lead_us = agreed->host_lead_us;
    for (int tries = 0;
         host_lead_us && llabs(clock_host_us() - clock_uptime_us() - host_lead_us) > CLOCK_AGREE_US;)
        if (++tries == 2)
            return true;
    return false;
}

int64_t clock_wall_us(void)
{
    if (!agreed->host_lead_us)
        return clock_host_us();
    bool was_set = clock_was_set();
    int64_t lead_us = agreed->lead_us, until_us = agreed->until_us;
    if (was_set ? !agreed->guarded && !clock_is_impossible(clock_host_us(), clock_uptime_us() + lead_us)
                : lead_us == agreed->host_lead_us || (until_us && clock_uptime_us() > until_us))
        return clock_host_us();
    if (was_set && set_fd >= 0 && !atomic_exchange(&set_reported, true))
        eventfd_write(set_fd, 1);
    return clock_uptime_us() + lead_us;
}

int64_t clock_mono_us(void)
{
    return clock_read_us(CLOCK_MONOTONIC);
}

void clock_agree(const struct clock_setting *setting)
{
    if (setting->host_lead_us)
        agreed->lead_us = setting->lead_us;
    agreed->until_us = setting->until_us;
    agreed->host_lead_us = setting->host_lead_us;
    agreed->guarded = setting->guarded;
    set_reported = false;
}

static void open_set_fd(void)
{
    set_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
}

int clock_set_fd(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, open_set_fd);
    return set_fd;
}

void clock_share(void)
{
    void *page = mmap(NULL, sizeof(*agreed), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (page != MAP_FAILED)
        agreed = page;
}
