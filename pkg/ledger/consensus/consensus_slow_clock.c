/*
 * Handles a clock that is behind the time that a quorum has agreed on. See consensus_internal.h.
 *
 * Those blocks cannot be abandoned, and rounds can only continue from theirs. So while the wall clock is
 * behind them, the node uses a spare clock, which starts at their time and advances with the monotonic clock.
 * This condition follows from the chain and the wall clock alone, so connected nodes agree on it. They may
 * notice it at different moments, so all follow the spare clock that is furthest ahead.
 *
 * A spare clock only ever shows a time that the chain or another node has had. If the chain's time was
 * correct, it is never ahead.
 */
#include "consensus/consensus_internal.h"

#include <stdlib.h>
#include <string.h>

#define TIME_MAX_US (INT64_MAX / BLOCK_OUTPUTS_MAX / 2) /* leaves blocks their versions */

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* When a round or a slot begins; 0 if it never does. */
static int64_t beginning_of(uint64_t number, int64_t length_us)
{
    return number < (uint64_t)(TIME_MAX_US / length_us) ? (int64_t)number * length_us : 0;
}

static int64_t round_begins_us(const struct consensus *c, uint64_t round)
{
    return beginning_of(round_of_clock(c, round), c->settings.round_us);
}

static int latest_first(const void *a, const void *b)
{
    const int64_t *left = a, *right = b;
    return (*left < *right) - (*left > *right);
}

/* The latest of the times, one for each node, that is not only that of liars. Sorts them. */
static int64_t credible(const struct consensus *c, int64_t *times)
{
    uint32_t liars = liars_tolerated(c);
    qsort(times, c->node_count, sizeof(*times), latest_first);
    return liars < c->node_count ? times[liars] : 0;
}

/* The time that the chain cannot go back behind. */
static int64_t agreed_us(const struct consensus *c)
{
    if (!c->tree)
        return later(c->head.time_us, c->spare.agreed_us);
    int64_t final_us = fork_node_block(fork_choice_root(c->tree))->time_us;
    int64_t justified_us = round_begins_us(c, finality_justified(c->finality)->round);
    return later(later(final_us, justified_us), c->spare.agreed_us);
}

/* A peer has justified a checkpoint, whose block may be too new to be looked at here. */
static void hear_agreed(struct consensus *c, struct node *n, int64_t time_us)
{
    int64_t times[NODES_MAX];
    if (time_us <= n->agreed_us)
        return;
    n->agreed_us = time_us;
    for (uint32_t i = 0; i < c->node_count; i++)
        times[i] = c->nodes[i].agreed_us;
    c->spare.agreed_us = later(c->spare.agreed_us, credible(c, times));
}

/* How far its sender's clock has come at least, by what it has signed itself; 0: that does not tell. */
static int64_t clock_in(const struct consensus *c, const struct node *sender, const struct message *m)
{
    int64_t time_us = 0;
    if (m->type == MESSAGE_BLOCK && !memcmp(m->block->header.producer, sender->key, TX_KEY_SIZE))
        time_us = beginning_of(m->block->header.slot, c->settings.roles.slot_us);
    for (size_t i = 0; m->type == MESSAGE_VOTES && i < m->vote_count; i++)
        if (!memcmp(m->votes[i].validator, sender->key, TX_KEY_SIZE))
            time_us = later(time_us, round_begins_us(c, m->votes[i].round));
    return time_us;
}

/* Where liars are reckoned with, the first to have noticed is not believed, and goes back to the others. */
static void hear_clock(struct consensus *c, struct node *n, int64_t lead_us)
{
    int64_t leads[NODES_MAX];
    uint32_t known = 0;
    if (lead_us <= n->lead_us)
        return;
    n->lead_us = lead_us;
    for (uint32_t i = 0; i < c->node_count; i++) {
        leads[i] = i == c->self ? c->spare.lead_us : c->nodes[i].lead_us;
        known += leads[i] != 0;
    }
    int64_t common_us = credible(c, leads);
    bool is_alone_ahead = known > 2 * liars_tolerated(c) && common_us < c->spare.lead_us - SKEW_US;
    if (common_us > c->spare.lead_us || is_alone_ahead)
        c->spare.lead_us = common_us;
}

static void hear(struct consensus *c, const struct consensus_event *event)
{
    uint32_t from = node_ensure(c, event->peer);
    const struct message *m = event->message;
    if (from == NO_NODE || from == c->self || !m->verified)
        return;
    if (c->chain.byzantine &&
        c->nodes[from].standby) /* only among the voters is the number of liars bounded */
        return;
    if (m->type == MESSAGE_STATUS)
        hear_agreed(c, &c->nodes[from], round_begins_us(c, m->justified.round));
    else if (c->spare.lead_us)
        hear_clock(c, &c->nodes[from], clock_in(c, &c->nodes[from], m) - event->steady_us);
}

static void put_away(struct consensus *c)
{
    c->spare.lead_us = 0;
    for (uint32_t i = 0; i < c->node_count; i++)
        c->nodes[i].lead_us = 0;
}

int64_t spare_time_us(struct consensus *c, const struct consensus_event *event)
{
    if (event->type == CONSENSUS_MESSAGE)
        hear(c, event);
    int64_t least_us = agreed_us(c);
    if (least_us <= event->now_us + SKEW_US) {
        if (c->spare.lead_us)
            put_away(c);
        return event->now_us;
    }
    /* It has no second vote before its last one, which it cast in a round that another had come to as well.
     */
    least_us = later(least_us, round_begins_us(c, c->voter.lock.target_round));
    c->spare.lead_us = later(c->spare.lead_us, least_us - event->steady_us);
    return event->steady_us + c->spare.lead_us;
}

int64_t consensus_spare_lead_us(const struct consensus *c)
{
    return c->spare.lead_us;
}
