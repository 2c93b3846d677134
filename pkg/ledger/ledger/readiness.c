/* See readiness.h. */
#include "ledger/readiness.h"

#include "base/clock.h"
#include "base/mem.h"
#include "ledger/ledger_internal.h"

#include <stdio.h>

#define DIVERGENCE_US INT64_C(120000000) /* many attempts to connect */

/* Only a peer's message sets `stalled`, and none comes once the others have finalized a staged block. */
static bool write_hangs(struct ledger *ledger)
{
    int64_t stall_at_us = atomic_load(&ledger->stall_at_us);
    return ledger->stalled || (stall_at_us && ledger->member_count > 1 && clock_mono_us() >= stall_at_us);
}

enum ledger_readiness ledger_readiness(struct ledger *ledger)
{
    if (ledger->removed)
        return LEDGER_REMOVED;
    if (ledger->outdated && ledger_reach(ledger).quorum)
        return LEDGER_DIVERGED;
    if (ledger_is_stuck(ledger) || write_hangs(ledger))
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
        [LEDGER_DIVERGED] = "its data is from before other servers joined (see `katena diagnose`)",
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
    return reach.members == reach.has_self && !ledger->outdated;
}

/* ---- other clusters with the same origin ---- */

static void set_outdated(struct ledger *ledger, void *outdated)
{
    ledger->outdated = *(const bool *)outdated;
    ledger_emit(ledger, LEDGER_EVENT_MEMBERS);
}

bool ledger_is_outdated(struct ledger *ledger)
{
    return ledger->outdated;
}

void ledger_set_outdated(struct ledger *ledger, bool outdated)
{
    ledger_call(ledger, set_outdated, &outdated);
}

void ledger_note_divergence(struct ledger *ledger, const char *description)
{
    pthread_rwlock_wrlock(&ledger->members_lock);
    snprintf(ledger->divergence, sizeof(ledger->divergence), "%s", description);
    ledger->divergence_until_us = clock_mono_us() + DIVERGENCE_US;
    pthread_rwlock_unlock(&ledger->members_lock);
}

char *ledger_divergence(struct ledger *ledger)
{
    pthread_rwlock_rdlock(&ledger->members_lock);
    bool lasts =
        ledger->outdated || ledger->has_diverged_peers || clock_mono_us() < ledger->divergence_until_us;
    char *description = lasts ? mem_strdup(ledger->divergence) : NULL;
    pthread_rwlock_unlock(&ledger->members_lock);
    return description;
}
