/*
 * Makes clock_wall_us show the time that the cluster has agreed on, where the host's clock differs from it
 * (docs/internals/clocks.md). That time advances with the host's uptime. The host's clock is never set.
 *
 * The state is global to the process. Any thread reads it; one at a time changes it.
 */
#ifndef KATENA_BASE_CLOCK_AGREED_H
#define KATENA_BASE_CLOCK_AGREED_H

#include <stdbool.h>
#include <stdint.h>

#define CLOCK_AGREE_US INT64_C(2000000) /* clocks that differ by no more agree */

#define CLOCK_EARLIEST_US (INT64_C(1767225600) * 1000000) /* 2026, when this binary did not exist yet */

/* Whether a clock has certainly lost its date, given a time that has been reached. */
bool clock_is_impossible(int64_t host_us, int64_t reached_us);

int64_t clock_host_us(void);   /* the host's own wall clock */
int64_t clock_uptime_us(void); /* monotonic, and counts while the host is suspended */

/* Times are given as leads: how far they are ahead of clock_uptime_us. */
struct clock_setting {
    int64_t lead_us;      /* of the agreed time. If it equals the next, the host's clock is shown */
    int64_t host_lead_us; /* of the host's clock; 0: that is shown, whatever it does */
    int64_t until_us;     /* of uptime: the host's clock is shown from then on; 0: never */
    /* When the host's clock is set, the agreed time goes on, and clock_set_fd becomes readable. Otherwise the
     * host's clock is shown from then on, unless its date is impossible. */
    bool guarded;
};
void clock_agree(const struct clock_setting *setting);
/* Whether the host's clock has been set since then. */
bool clock_was_set(void);

/* An eventfd, which is never closed. */
int clock_set_fd(void);

/* Processes that are forked afterwards have the same time as this one. Before threads are started. */
void clock_share(void);

#endif
