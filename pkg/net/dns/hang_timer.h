/*
 * Has the kernel kill this process if its event loop stops running, so that whoever waits for its end starts
 * another (dns.h, standby.h). It needs no other process, and also works on one that was stopped by a signal.
 * On the loop's thread.
 */
#ifndef KATENA_DNS_HANG_TIMER_H
#define KATENA_DNS_HANG_TIMER_H

#include "dns/loop.h"

#include <time.h>

struct hang_timer {
    struct loop_source source; /* first: its callback gets it */
    timer_t timer;
};

/* Starts the timer, which a confined process cannot do. The caller adds the source, which has no descriptor,
 * to its loop, where it renews the timer. After an error there is no timer. It lasts as long as the process.
 */
int hang_timer_start(struct hang_timer *t, struct err *err);

#endif
