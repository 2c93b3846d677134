/*
 * Keeps the losing block of a short fork from clients' watches. Such a watch gets an event only when a quorum
 * has its block, under the rules for a read's response (ledger/read_barrier.h). If the block loses, the watch
 * continues on the winning branch from the fork, and needs no difference. See dispatcher_internal.h.
 */
#include "watch/dispatcher_internal.h"

#include "ledger/versions.h"

#include <stddef.h>

/* Renewals are interleaved with the chain's events, and have their own arbitration. */
static bool needs_confirmation(const struct api_watch *watch)
{
    return !watch->in_process && !watch->renewed;
}

uint64_t dispatcher_confirmed_rv(const struct api_watch *watch)
{
    const struct dispatcher *hub = watch->hub;
    bool waits = needs_confirmation(watch) && ledger_needs_barrier(hub->server->ledger);
    return waits ? hub->confirmed_rv : UINT64_MAX;
}

static void on_confirmed(struct ledger_barrier *barrier)
{
    struct dispatcher *hub = (struct dispatcher *)((char *)barrier - offsetof(struct dispatcher, barrier));
    dispatcher_lock_for_round(hub);
    if (ledger_branch(hub->server->ledger) == hub->confirming.branch)
        hub->confirmed_rv = hub->confirming.rv;
    hub->is_confirming = false;
    for (struct dispatcher_channel *channel = hub->channels; channel; channel = channel->next) {
        channel->touched |= channel->unconfirmed;
        channel->unconfirmed = false;
    }
    dispatcher_wake_touched(hub);
    pthread_cond_broadcast(&hub->woken);
    pthread_mutex_unlock(&hub->lock);
}

bool dispatcher_confirm_prepare(struct api_watch *watch)
{
    struct dispatcher *hub = watch->hub;
    watch->channel->unconfirmed = true;
    /* The publication of a reorg wakes all watches. */
    if (hub->is_confirming || ledger_branch(hub->server->ledger) != hub->branch)
        return false;
    hub->is_confirming = true;
    hub->confirming = (struct dispatcher_position){hub->branch, hub->head_rv};
    hub->barrier = (struct ledger_barrier){.passed = on_confirmed};
    return true;
}

void dispatcher_confirm(struct dispatcher *hub)
{
    ledger_barrier_end(hub->server->ledger, &hub->barrier);
}

void dispatcher_confirm_end(struct dispatcher *hub)
{
    pthread_mutex_lock(&hub->lock);
    while (hub->is_confirming || hub->in_round)
        pthread_cond_wait(&hub->woken, &hub->lock);
    pthread_mutex_unlock(&hub->lock);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void dispatcher_note_fork(struct dispatcher *hub)
{
    uint64_t fork_rv = ledger_short_fork_rv(hub->server->ledger);
    hub->confirmed_rv = fork_rv ? least(hub->confirmed_rv, fork_rv) : hub->head_rv;
    for (struct dispatcher_channel *channel = hub->channels; channel; channel = channel->next)
        for (struct api_watch *watch = channel->watches; watch; watch = watch->next)
            watch->fork_rv = least(watch->fork_rv, fork_rv);
}

void dispatcher_skip_fork(struct api_watch *watch)
{
    const struct dispatcher *hub = watch->hub;
    if (watch->position.branch >= hub->branch) {
        watch->fork_rv = UINT64_MAX;
        return;
    }
    bool plain = watch->position.branch % 2 == 0 && !watch->ahead && !watch->listed && !watch->untold;
    if (!plain || !needs_confirmation(watch) || !watch->fork_rv || watch->given_rv > watch->fork_rv) {
        watch->fork_rv = 0; /* until it has reached the hub's branch */
        return;
    }
    watch->position = (struct dispatcher_position){hub->branch, least(watch->position.rv, watch->fork_rv)};
    watch->entry = (struct dispatcher_position){hub->branch, hub->switch_rv};
    watch->fork_rv = UINT64_MAX;
}
