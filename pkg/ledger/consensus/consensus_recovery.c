/*
 * See recovery.h. Each quorum that this node was part of has quorum - 1 others, so any voters - quorum + 1
 * others include one of them. That one has the block, or has voted in that round, from that source.
 */
#include "consensus/consensus_internal.h"

#include "consensus/recovery.h"

#include <sys/param.h>

void consensus_begin_recovery(struct consensus *c)
{
    c->recovery.lost = true;
}

bool consensus_is_recovering(const struct consensus *c)
{
    return c->recovery.lost;
}

/* Returns how many other voters have had a head that is on this chain, and a checkpoint that is justified
 * here. */
static uint32_t count_witnesses(struct consensus *c)
{
    const struct member_set *set = c->sets[c->head_set];
    uint32_t count = 0;
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        struct node *n = &c->nodes[m->place];
        n->recovered_from |= n->up && n->has_reported && n->have_known &&
                             n->common_height >= n->have_height &&
                             finality_justified(c->finality)->round >= n->justified_round;
        count += n->recovered_from && m->place != c->self && node_votes(c, m->place);
    }
    return count;
}

void recovery_act(struct consensus *c)
{
    if (!c->recovery.lost || flight_is_rewind(c))
        return;
    uint32_t voters = c->sets[c->head_set]->acting.count;
    uint32_t needed = node_votes(c, c->self) ? MIN(voters - 1, voters - consensus_quorum(c) + 1) : 0;
    if (needed && (!c->tree || count_witnesses(c) < needed))
        return;
    for (uint32_t i = 0; i < c->node_count; i++)
        c->recovery.round = MAX(c->recovery.round, round_of_clock(c, c->nodes[i].voted_round));
    c->started_round = MAX(c->started_round, c->recovery.round);
    c->recovery.lost = false;
}
