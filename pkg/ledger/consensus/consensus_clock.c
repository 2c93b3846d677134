/*
 * Handles a clock that is temporarily hours ahead. See consensus_internal.h.
 *
 * A vote in a round that the others reach hours later would be this node's last one until then. So it votes
 * only while another member is known to have reached about the same round.
 *
 * Once the clock is corrected, timers that were set by the wrong time would wait for hours, and so would the
 * rounds, because the others continue from their own. So all of that is discarded, as if this node had just
 * started. Only what it has signed still binds it: it attests nothing before the last round in which it
 * attested.
 */
#include "consensus/consensus_internal.h"

static void node_forget_times(struct consensus *c, uint32_t i)
{
    struct node *n = &c->nodes[i];
    n->silent_until_us = n->asked_until_us = n->avoid_until_us = n->lacks_until_us = n->lags_since_us = 0;
    n->unknown_since_us = c->now_us;
    seating_note_peer(c, i);
    if (n->attestation.round <= round_at(c, c->now_us) + rounds_of_skew(c))
        return;
    n->attestation.kind = 0;
    if (c->tree)
        fork_choice_withdraw(c->tree, i);
}

static void slots_forget(struct consensus *c)
{
    c->granted_slot = c->taken_slot = c->yielded_slot = c->handover_slot = 0;
    c->change_slot = c->evaluating = 0;
}

static void rounds_forget(struct consensus *c)
{
    uint64_t attested = c->round < c->attest_until ? c->round : c->attest_until;
    if (c->attest_from <= attested)
        c->attest_from = attested + 1;
    c->round = c->seen_round = c->middle_round = c->repeated_round = 0;
    c->started_round = c->recovery.round;
    c->pace = (struct pace){0};
}

static void clock_ran_back(struct consensus *c)
{
    size_t place = 0;
    struct pending_item *item;
    for (uint32_t i = 0; i < c->node_count; i++)
        node_forget_times(c, i);
    while ((item = pending_next(c->pending, &place)))
        item->since_us = c->now_us;
    c->retry_us = c->lost_us = c->take_until_us = c->avoided_until_us = c->switch_due_us = 0;
    missing_forget(c);
    slots_forget(c);
    c->spread.waiting_us = c->spread.resent_us = c->spread.block_us = 0;
    rounds_forget(c);
    stage_clock_ran_back(c);
    c->record_due |= c->record_us != 0;
    c->head_stale = true;
}

void clock_follow(struct consensus *c, int64_t now_us)
{
    bool ran_back = now_us < c->now_us - SKEW_US;
    c->now_us = now_us;
    if (ran_back)
        clock_ran_back(c);
}

void clock_heard(struct consensus *c, int64_t time_us)
{
    if (time_us > c->others_us)
        c->others_us = time_us;
}

bool clock_is_shared(const struct consensus *c, uint64_t round)
{
    return (int64_t)round_of_clock(c, round) * c->settings.round_us <= c->others_us + SKEW_US ||
           c->sets[c->head_set]->acting.count == 1;
}
