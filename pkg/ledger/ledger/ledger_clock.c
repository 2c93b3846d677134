/*
 * The chain's clock: this machine's clock, or one that is ahead of it.
 *
 * If a node's clock was ahead when it created its chain, its blocks are in the future once the clock is
 * corrected. Nodes ignore blocks from the future, so nobody could join for as long as the clock had been
 * ahead, even for years. Instead the chain's time continues from where it is. A node that is the only member
 * follows its own head; a joining node receives the cluster's offset (struct ledger_options).
 *
 * If clocks are set back later, in a cluster with several members, the core uses a spare clock
 * (consensus_spare_lead_us).
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/log.h"

#define AHEAD_MIN_US (1000 * 1000) /* a head may be ahead a little without that */

int64_t ledger_ahead_us(const struct ledger *ledger)
{
    return atomic_load_explicit(&ledger->ahead_us, memory_order_relaxed);
}

int64_t ledger_wall_us(const struct ledger *ledger)
{
    return clock_wall_us() + ledger_ahead_us(ledger);
}

int64_t ledger_clock_us(const struct ledger *ledger)
{
    int64_t lead_us = atomic_load_explicit(&ledger->spare_lead_us, memory_order_relaxed);
    return lead_us ? clock_mono_us() + lead_us : ledger_wall_us(ledger);
}

void ledger_clock_stepped(struct ledger *ledger)
{
    int64_t lead_us = consensus_spare_lead_us(ledger->core);
    int64_t before_us = atomic_load_explicit(&ledger->spare_lead_us, memory_order_relaxed);
    if (lead_us == before_us)
        return;
    atomic_store(&ledger->spare_lead_us, lead_us);
    if (!lead_us)
        log_info("ledger", "the clock is no longer behind the chain");
    else if (!before_us)
        log_warn("ledger", "the clock is %lld s behind the chain; block times continue from the chain's time",
                 (long long)((ledger_clock_us(ledger) - ledger_wall_us(ledger)) / 1000000));
}

void ledger_clock_follow(struct ledger *ledger, int64_t head_time_us)
{
    int64_t ahead_us = head_time_us - clock_wall_us(), known_us = ledger_ahead_us(ledger);
    if (ahead_us > known_us && ahead_us > AHEAD_MIN_US)
        atomic_store(&ledger->ahead_us, ahead_us);
    else if (ahead_us <= 0 && known_us)
        atomic_store(&ledger->ahead_us, 0);
}
