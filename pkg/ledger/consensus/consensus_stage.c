/*
 * Staged blocks (docs/internals/consensus.md#staged-blocks). See consensus_internal.h.
 *
 * A staged block is withheld in the tree until it is final, so no client sees a write that may still be lost.
 * Voters validate it on their head, store it with their vote record, and vote at once. Nothing is produced in
 * the meantime: a next block could only be its rival. If it is not final in time it *expires*, and the chain
 * goes on beside it. It can still become final later, and then causes a reorg like any other branch.
 */
#include "consensus/consensus_internal.h"

#include "consensus/holders.h"

#include <string.h>

/* There is a delay for the block, and one for each of the two votes. */
static int64_t timeout_us(const struct consensus *c)
{
    return QUORUM_PATIENCE_US + 4 * pace_distance_us(c);
}

static const struct fork_node *node_of(const struct consensus *c, const struct staged *staged)
{
    return c->tree ? fork_choice_find(c->tree, staged->hash) : NULL;
}

static const struct fork_node *justified_node(const struct consensus *c)
{
    return fork_choice_find(c->tree, finality_justified(c->finality)->block) ?: fork_choice_root(c->tree);
}

/* Its index; the count if it is not followed. */
static size_t index_of(const struct consensus *c, const struct fork_node *node)
{
    size_t i = 0;
    while (i < c->stage.count && memcmp(c->stage.blocks[i].hash, fork_node_block(node)->hash, HASH_SIZE) != 0)
        i++;
    return i;
}

static bool is_later(const struct fork_node *node, const struct fork_node *other)
{
    return !other || fork_node_block(node)->time_us > fork_node_block(other)->time_us;
}

/* ---- which one counts ---- */

/* A justified one has no alternative. Of rivals all take the newest, whose round is the latest. */
const struct fork_node *stage_candidate(const struct consensus *c)
{
    if (!c->stage.count || !c->tree)
        return NULL;
    const struct fork_node *justified = justified_node(c), *head = tree_head(c), *newest = NULL;
    if (fork_node_is_withheld(justified))
        return justified;
    for (size_t i = 0; i < c->stage.count; i++) {
        const struct fork_node *node = node_of(c, &c->stage.blocks[i]);
        if (node && !c->stage.blocks[i].expired && fork_node_is_withheld(node) &&
            fork_node_parent(node) == head && is_later(node, newest))
            newest = node;
    }
    return newest && fork_node_leads_to(justified, head) ? newest : NULL;
}

const struct fork_node *stage_newest(const struct consensus *c, const struct fork_node *start)
{
    const struct fork_node *newest = fork_node_is_withheld(start) ? start : NULL;
    for (size_t i = 0; i < c->stage.count; i++) {
        const struct fork_node *node = node_of(c, &c->stage.blocks[i]);
        if (node && fork_node_leads_to(start, node) && is_later(node, newest))
            newest = node;
    }
    return newest;
}

static bool is_prepared(const struct consensus *c, const uint8_t hash[HASH_SIZE])
{
    return c->stage.prepared && !memcmp(c->stage.prepared->batch.block->header.hash, hash, HASH_SIZE);
}

/* A quorum has validated a justified one. */
bool stage_is_checked(const struct consensus *c, const struct fork_node *node)
{
    const uint8_t *hash = fork_node_block(node)->hash;
    return is_prepared(c, hash) || (node == justified_node(c) && body_find(c, hash));
}

bool stage_has_tx(const struct consensus *c, const uint8_t tx_id[TX_ID_SIZE])
{
    for (const struct staged *staged = c->stage.blocks; staged < c->stage.blocks + c->stage.count; staged++) {
        const struct fork_node *node = node_of(c, staged);
        const struct block *block =
            node && fork_node_leads_to(tree_head(c), node) ? body_find(c, staged->hash) : NULL;
        for (uint32_t i = 0; block && i < block->header.tx_count; i++)
            if (!memcmp(block->txs[i]->id, tx_id, TX_ID_SIZE))
                return true;
    }
    return false;
}

/* If the record names it as justified, this node may be the only one that can show the others why. */
const struct block *stage_to_record(const struct consensus *c)
{
    if (c->stage.stored)
        return c->stage.stored;
    const struct fork_node *node = stage_candidate(c) ?: stage_newest(c, justified_node(c));
    return node ? body_find(c, fork_node_block(node)->hash) : NULL;
}

/* ---- production ---- */

int64_t stage_held_until(const struct consensus *c)
{
    const struct fork_node *candidate = stage_candidate(c);
    size_t i = candidate ? index_of(c, candidate) : c->stage.count;
    if (i == c->stage.count || c->stage.blocks[i].expired || !pace_quorum_is_live(c))
        return 0;
    return c->stage.blocks[i].since_us + timeout_us(c);
}

/* After one has expired, unstaged transactions get their turn. */
bool stage_is_possible(const struct consensus *c)
{
    bool pauses = c->stage.failed_us && c->now_us < c->stage.failed_us + timeout_us(c);
    return c->fine_since_us != INT64_MAX && set_sole(c, c->head_set) == NO_NODE && pace_quorum_is_live(c) &&
           !stage_is_waived(c) && !pauses && !fork_node_is_withheld(justified_node(c));
}

bool stage_is_waived(const struct consensus *c)
{
    return c->majority && pace_live_voters(c) < consensus_quorum(c) + consensus_returning_voters(c);
}

static bool has_lost_member(const struct member_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->members[i].phase == REGISTRY_LOST)
            return true;
    return false;
}

/* Whether a forced removal has given a quorum to a branch beside the justified block. The voters may be
 * locked on that block, so they can finalize nothing without it, and it has no quorum of its own. */
static bool is_stranded(const struct consensus *c, const struct fork_node *justified)
{
    return fork_node_is_withheld(justified) && fork_node_block(justified)->tag != c->head_set &&
           !fork_node_leads_to(tree_head(c), justified) && has_lost_member(c->sets[c->head_set]);
}

/* ---- coming and going ---- */

static void drop(struct consensus *c, size_t i)
{
    memmove(&c->stage.blocks[i], &c->stage.blocks[i + 1], (--c->stage.count - i) * sizeof(*c->stage.blocks));
}

void stage_note(struct consensus *c, const struct block_header *header, bool own)
{
    if (c->stage.count == STAGED_MAX)
        drop(c, index_of(c, justified_node(c)) == 0);
    struct staged *staged = &c->stage.blocks[c->stage.count++];
    *staged = (struct staged){.since_us = c->now_us,
                              .resend_us = c->now_us + c->settings.turn_us + 2 * pace_distance_us(c),
                              .own = own};
    memcpy(staged->hash, header->hash, HASH_SIZE);
}

void stage_own(struct consensus *c, struct flight *f)
{
    const struct block *block = f->batch.block;
    const struct fork_block added = fork_block_of(&block->header, set_after(c, c->head_set, block));
    fork_choice_add(c->tree, &added);
    stage_note(c, &block->header, true);
    c->stage.prepared = f;
    votes_act(c);
}

static void unprepare(struct consensus *c)
{
    struct flight *f = c->stage.prepared;
    c->stage.prepared = NULL;
    if (f)
        flight_put_back(c, f);
}

struct flight *stage_take(struct consensus *c, const uint8_t hash[HASH_SIZE])
{
    if (!is_prepared(c, hash))
        unprepare(c);
    struct flight *f = c->stage.prepared;
    c->stage.prepared = NULL;
    return f;
}

void stage_peer_up(struct consensus *c)
{
    for (size_t i = 0; i < c->stage.count; i++) {
        c->stage.blocks[i].resend_us = c->now_us + c->settings.turn_us;
        c->stage.blocks[i].shared = false;
    }
}

void stage_clock_ran_back(struct consensus *c)
{
    for (size_t i = 0; i < c->stage.count; i++)
        c->stage.blocks[i].expired = true;
    stage_peer_up(c);
    c->stage.ended_us = c->stage.failed_us = 0;
}

/* ---- a step ---- */

/* The record's block enters the tree as soon as its parent has. Until then only the justified one is kept. */
static void restore(struct consensus *c)
{
    struct block *block = c->stage.stored;
    bool fits = fork_choice_find(c->tree, block->header.parent);
    if (!fits && !memcmp(finality_justified(c->finality)->block, block->header.hash, HASH_SIZE) &&
        block->header.height > c->final_height)
        return;
    c->stage.stored = NULL;
    if (fits)
        tree_receive(c, block, c->self);
    else
        block_free(block);
}

static void sift(struct consensus *c)
{
    for (size_t i = c->stage.count; i-- > 0;) {
        const struct fork_node *node = node_of(c, &c->stage.blocks[i]);
        if (!node || !fork_node_parent(node))
            drop(c, i);
    }
}

static void expire(struct consensus *c)
{
    int64_t held_us = stage_held_until(c);
    if (held_us) {
        c->stage.ended_us = c->now_us;
        c->stage.failed_us = held_us <= c->now_us ? c->now_us : c->stage.failed_us;
    }
    for (size_t i = 0; i < c->stage.count; i++)
        c->stage.blocks[i].expired |= c->now_us >= c->stage.blocks[i].since_us + timeout_us(c);
}

/* Only its last vote shows that, since it stores one block and may have restarted. No vote does if it is
 * stuck: it may have lost its store, and then needs a justified block to recover. */
static bool is_known_to_have(const struct consensus *c, uint32_t voter, const uint8_t hash[HASH_SIZE])
{
    if (c->nodes[voter].traits.stuck)
        return false;
    for (size_t i = 0; i < c->vote_count; i++)
        if (c->votes[i].round == c->nodes[voter].voted_round &&
            !memcmp(c->votes[i].target, hash, HASH_SIZE) &&
            !memcmp(c->votes[i].validator, c->nodes[voter].key, TX_KEY_SIZE))
            return true;
    return false;
}

/* It is on nobody's chain, so a voter that has missed it cannot fetch it. */
static void send_to_voters(struct consensus *c, const struct block *block, bool metered_too)
{
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++)
        if (node_votes(c, m->place) && !is_known_to_have(c, m->place, block->header.hash) &&
            (metered_too || !node_is_metered(c, m->place)))
            out_send(c, m->place, &(struct message){.type = MESSAGE_BLOCK, .block = (struct block *)block});
}

/* The pauses double. In a full mesh every voter that has it helps out, since its producer may have died while
 * sending it. */
static void resend(struct consensus *c, const struct fork_node *candidate)
{
    size_t i = index_of(c, candidate);
    struct staged *staged = &c->stage.blocks[i];
    const struct block *block = body_find(c, fork_node_block(candidate)->hash);
    if (i == c->stage.count || !block || c->now_us < staged->resend_us ||
        !(staged->own || candidate == justified_node(c) || !spread_is_on(c)))
        return;
    staged->resend_us = c->now_us + (staged->expired ? timeout_us(c) : llabs(c->now_us - staged->since_us));
    send_to_voters(c, block, staged->expired);
}

/* If this side becomes the majority, all its voters have to adopt the same one. */
static void share(struct consensus *c)
{
    const struct fork_node *newest = stage_newest(c, justified_node(c));
    size_t i = newest ? index_of(c, newest) : c->stage.count;
    if (i == c->stage.count || c->stage.blocks[i].shared)
        return;
    const struct block *block = body_find(c, c->stage.blocks[i].hash);
    c->stage.blocks[i].shared = true;
    if (block)
        send_to_voters(c, block, true);
}

/* A flight stays while its block is voted for, and once that is released. */
static bool keeps_prepared(const struct consensus *c, const struct fork_node *held)
{
    const struct fork_node *node =
        c->tree ? fork_choice_find(c->tree, c->stage.prepared->batch.block->header.hash) : NULL;
    return node && (node == held || (!fork_node_is_withheld(node) && c->head_stale));
}

int stage_act(struct consensus *c, struct err *err)
{
    if (c->stage.stored && c->tree)
        restore(c);
    if (!c->stage.count && !c->stage.prepared)
        return 0;
    sift(c);
    expire(c);
    if (c->tree && is_stranded(c, justified_node(c))) /* replay repeats the removal after it */
        tree_release(c, fork_node_block(justified_node(c))->hash);
    const struct fork_node *candidate = stage_candidate(c), *held = stage_held_until(c) ? candidate : NULL;
    if (c->stage.prepared && !keeps_prepared(c, held))
        unprepare(c);
    if (candidate)
        resend(c, candidate);
    if (c->tree && !pace_quorum_is_live(c))
        share(c);
    if (!held || c->stage.prepared || c->flight || c->now_us < c->retry_us || !node_votes(c, c->self) ||
        fork_node_parent(held) != tree_head(c) || !body_find(c, fork_node_block(held)->hash))
        return 0;
    struct flight *f;
    int rc = tree_validate(c, held, &f, err);
    c->stage.prepared = f;
    return rc;
}
