/* See readiness.h. */
#include "ledger/readiness.h"

#include "ledger/ledger_internal.h"

enum ledger_readiness ledger_readiness(struct ledger *ledger)
{
    if (ledger->removed)
        return LEDGER_REMOVED;
    if (ledger_is_stuck(ledger) || ledger->stalled)
        return LEDGER_DISK_FAILING;
    return ledger->needs_snapshot || ledger->outrun_height || ledger->recovering ? LEDGER_CATCHING_UP
                                                                                 : LEDGER_READY;
}

const char *ledger_readiness_text(enum ledger_readiness readiness)
{
    static const char *const texts[] = {
        [LEDGER_READY] = "it is ready",
        [LEDGER_CATCHING_UP] = "it is catching up with the other servers",
        [LEDGER_DISK_FAILING] = "its disk is full, failing or stalled",
        [LEDGER_REMOVED] = "it has been removed from the cluster",
    };
    return texts[readiness];
}

/* The clients of a lone survivor have nowhere else to go. */
bool ledger_is_left_behind(struct ledger *ledger)
{
    switch (ledger_readiness(ledger)) {
    case LEDGER_READY:
    case LEDGER_CATCHING_UP:
        return false;
    case LEDGER_DISK_FAILING:
        return ledger_reach(ledger).reachable > 1;
    default:
        return true;
    }
}

bool ledger_is_sole_member(struct ledger *ledger)
{
    const struct ledger_reach reach = ledger_reach(ledger);
    return reach.members == reach.has_self;
}
