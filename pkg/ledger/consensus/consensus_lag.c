/* Lag detection: whether a peer, or this node, is far behind. See consensus_internal.h. */
#include "consensus/consensus_internal.h"

#include "consensus/holders.h"

#define LAG_BLOCKS 128      /* who lacks more lags, until it is ready again */
#define LAG_MIN_US 3000000  /* most catch up in that time by themselves */
#define LAG_MAX_US 60000000 /* who has not by then is not spared any longer */

void lag_note(const struct consensus *c, struct node *n)
{
    if (n->common_height + READY_BLOCKS >= c->head.height)
        n->lags_since_us = 0;
    else if (!n->lags_since_us && n->common_height + LAG_BLOCKS < c->head.height)
        n->lags_since_us = c->now_us;
    if (n->have_height + LAG_BLOCKS < c->final_height) /* a quorum has gone on without it */
        n->caught_up = false;
}

/* If it has finalized more than this node, its branch prevails, however short that is. */
bool lag_is_catching_up(const struct consensus *c, const struct node *n)
{
    bool has_reported = n->have_known || n->have_height;
    return has_reported && n->have_height + READY_BLOCKS < c->head.height &&
           n->final_height <= c->final_height;
}

static bool is_returning(const struct consensus *c, uint32_t node)
{
    const struct node *n = &c->nodes[node];
    return n->up && !n->indirect && !n->traits.stuck && !n->caught_up && n->final_height <= c->final_height;
}

bool consensus_is_returning(const struct consensus *c, const uint8_t key[TX_KEY_SIZE])
{
    uint32_t node = node_find(c, key);
    return node != NO_NODE && is_returning(c, node);
}

uint32_t consensus_returning_voters(const struct consensus *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->direct_count; i++)
        count += is_returning(c, c->direct[i]) && node_votes(c, c->direct[i]);
    return count;
}

bool lag_has_straggler(const struct consensus *c)
{
    for (uint32_t i = 0; i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        int64_t lag_us = c->now_us - n->lags_since_us;
        if (n->lags_since_us && lag_us >= LAG_MIN_US && lag_us < LAG_MAX_US)
            return true;
    }
    return false;
}

/* By blocks and by time: a busy cluster makes hundreds final at once, an idle one none for hours. */
static bool has_outrun(const struct consensus *c, const struct node *n)
{
    if (n->final_height <= c->final_height + LAG_BLOCKS)
        return false;
    int64_t final_us = fork_node_block(fork_choice_root(c->tree))->time_us;
    const struct fork_node *theirs = fork_choice_find(c->tree, n->final.block);
    return round_of_clock(c, n->final.round) > round_at(c, final_us + LAG_MIN_US) &&
           !(theirs && fork_node_leads_to(theirs, tree_head(c)));
}

uint64_t consensus_outrun(const struct consensus *c)
{
    uint64_t least = UINT64_MAX;
    uint32_t count = 0;
    for (uint32_t i = 0; c->tree && !c->alone && i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        if (!has_outrun(c, n))
            continue;
        count++;
        least = n->final_height < least ? n->final_height : least;
    }
    return 2 * count > c->direct_count ? least : 0;
}
