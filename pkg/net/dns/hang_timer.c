/* See hang_timer.h. The monotonic clock stands still while the host is suspended. */
#include "dns/hang_timer.h"

#include "base/clock.h"

#include <signal.h>

#define RENEW_US INT64_C(10000000)
#define LIMIT_S 20

static void renew(struct loop_source *source)
{
    const struct hang_timer *t = (struct hang_timer *)source;
    timer_settime(t->timer, 0, &(struct itimerspec){.it_value.tv_sec = LIMIT_S}, NULL);
    source->due_us = clock_mono_us() + RENEW_US;
}

int hang_timer_start(struct hang_timer *t, struct err *err)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    if (timer_create(CLOCK_MONOTONIC, &event, &t->timer))
        return err_set_errno(err, "cannot create a timer");
    t->source = (struct loop_source){.expired = renew, .fd = -1};
    renew(&t->source);
    return 0;
}
