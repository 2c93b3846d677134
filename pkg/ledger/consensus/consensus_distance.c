/*
 * Keeps block production near a quorum. A write waits for the producer and a quorum, so one voter that is far
 * from the others would slow all of them in its slots. See consensus_internal.h.
 *
 * A node cannot measure how near the others are to each other. So each announces its own quorum RTT, and all
 * compare the same announced values.
 */
#include "consensus/consensus_internal.h"

/* A Byzantine voter could claim to be the nearest, and over the overlay distances are only estimated. */
static bool is_in_use(const struct consensus *c)
{
    return c->level >= PROGRAM_LEVEL_DISTANCE && !c->chain.byzantine && !spread_is_on(c);
}

static void announce(struct consensus *c, uint32_t to)
{
    out_send(c, to,
             &(struct message){.type = MESSAGE_DISTANCE, .round_trip_us = c->nodes[c->self].quorum_rtt_us});
}

void distance_peer_up(struct consensus *c, uint32_t node)
{
    c->nodes[node].quorum_rtt_us = 0;
    if (c->nodes[c->self].quorum_rtt_us)
        announce(c, node);
}

/* Only a change by half is announced, so that jitter causes no traffic. */
void distance_act(struct consensus *c)
{
    uint32_t *announced_us = &c->nodes[c->self].quorum_rtt_us;
    uint32_t rtt_us = is_in_use(c) ? (uint32_t)pace_distance_us(c) : 0;
    if (2 * rtt_us <= 3 * *announced_us && 2 * *announced_us <= 3 * rtt_us)
        return;
    *announced_us = rtt_us;
    announce(c, NO_NODE);
}

void receive_distance(struct consensus *c, uint32_t from, const struct message *message)
{
    c->nodes[from].quorum_rtt_us = message->round_trip_us;
}

bool node_is_distant(const struct consensus *c, uint32_t node)
{
    uint32_t rtt_us = c->nodes[node].quorum_rtt_us;
    if (!rtt_us || !is_in_use(c))
        return false;
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        const struct node *n = &c->nodes[m->place];
        if (node_votes(c, m->place) && node_is_live(c, m->place) && !n->traits.stuck &&
            n->quorum_rtt_us < rtt_us / 2)
            return true;
    }
    return false;
}
