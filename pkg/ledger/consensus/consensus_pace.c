/*
 * Round pacing: when this node votes, and in which round. See consensus_internal.h;
 * docs/internals/consensus.md gives the reasons.
 *
 * The clock determines when a round may begin, and the votes when it ends. Only votes from one round to the
 * very next finalize a block, so a voter that advanced by the clock before the others' votes arrived would
 * never cast such a vote. Votes may therefore be cast in rounds that are long past.
 *
 * With fine rounds (round.h), the vote that finalizes a block follows the one that justifies it at once. A
 * staged block is voted for as soon as it is validated. All others wait for every second round of the clock,
 * so that a busy chain costs as many votes as with coarse rounds.
 *
 * Nothing here affects safety: every vote must still pass the voter's lock (finality.h).
 */
#include "consensus/consensus_internal.h"

#include <stdlib.h>
#include <string.h>

#define BEAT_ROUNDS_MAX (ATTESTATION_ROUNDS / 2)
#define RECOVERY_US 3000000
#define FINE_STRIDE 2 /* rounds of the clock */

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

uint32_t consensus_quorum(const struct consensus *c)
{
    return finality_quorum(c->sets[c->head_set]->acting.count, c->chain.byzantine);
}

static int compare_numbers(const void *a, const void *b)
{
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

uint64_t pace_least_of_quorum(const struct consensus *c, uint64_t *numbers, uint32_t count)
{
    uint32_t quorum = consensus_quorum(c);
    qsort(numbers, count, sizeof(*numbers), compare_numbers);
    return count ? numbers[(count < quorum ? count : quorum) - 1] : 0;
}

int64_t pace_distance_us(const struct consensus *c)
{
    uint64_t distances[REGISTRY_MAX];
    uint32_t count = 0;
    bool far = false;
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        if (!node_votes(c, m->place) || !node_is_live(c, m->place))
            continue;
        distances[count] = (uint64_t)spread_distance_us(c, m->place);
        far |= distances[count++] > 0;
    }
    return far ? (int64_t)pace_least_of_quorum(c, distances, count) : 0;
}

static uint64_t last_used(const struct consensus *c)
{
    return later(c->voter.lock.target_round, finality_justified(c->finality)->round);
}

uint64_t pace_beat(const struct consensus *c)
{
    uint64_t last = round_of_clock(c, last_used(c));
    uint64_t beat = c->round > last ? (c->round - last + 1) / 2 : 1;
    return beat < BEAT_ROUNDS_MAX ? beat : BEAT_ROUNDS_MAX;
}

uint32_t pace_live_voters(const struct consensus *c)
{
    uint32_t live = 0;
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++)
        live += node_votes(c, m->place) && node_is_live(c, m->place) && !c->nodes[m->place].traits.stuck;
    return live;
}

bool pace_quorum_is_live(const struct consensus *c)
{
    return pace_live_voters(c) >= consensus_quorum(c);
}

bool pace_is_stalled(const struct consensus *c)
{
    return c->rounds_in_vain >= ROUNDS_STALLED && !pace_quorum_is_live(c);
}

/* Counted, not read from the clock, which may leap. */
void pace_round_began(struct consensus *c)
{
    c->rounds_in_vain = chain_is_active(c) && !pace_quorum_is_live(c) ? c->rounds_in_vain + 1 : 0;
}

/* ---- how a round stands ---- */

struct standing {
    uint32_t passed;  /* validators that have voted in it, or in a later one */
    uint32_t awaited; /* connected ones that have not */
    uint32_t liars;   /* of those that have passed: they count for everything */
    uint64_t meeting; /* the earliest round that a quorum of those that have passed has not left behind */
};

static struct standing standing_of(const struct consensus *c, uint64_t round)
{
    struct standing s = {0};
    uint64_t rounds[REGISTRY_MAX];
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        const struct node *n = &c->nodes[m->place];
        bool liar = c->chain.byzantine && n->equivocated;
        if (!node_votes(c, m->place))
            continue;
        if (liar || n->voted_round >= round)
            rounds[s.passed++] = liar ? round : n->voted_round;
        else
            s.awaited += n->up;
        s.liars += liar;
    }
    s.meeting = pace_least_of_quorum(c, rounds, s.passed);
    return s;
}

/* Whether some statement of a round has a quorum if so many more agree. */
static bool may_succeed(const struct consensus *c, uint64_t round, uint32_t more)
{
    for (size_t i = 0; i < c->vote_count; i++) {
        uint32_t alike = more;
        for (size_t k = i; k < c->vote_count && c->votes[i].round == round; k++)
            alike += vote_same_statement(&c->votes[i], &c->votes[k]);
        if (alike >= consensus_quorum(c))
            return true;
    }
    return false;
}

/* ---- the rounds that the clock begins ---- */

/* Rounds only increase, so they stay fine even if the block with the level is abandoned. */
static bool is_fine(const struct consensus *c)
{
    return c->fine_since_us != INT64_MAX || round_is_fine(last_used(c));
}

static uint64_t stride(const struct consensus *c)
{
    return is_fine(c) ? FINE_STRIDE : 1;
}

/* The latest one that has begun by that round of the clock. */
static uint64_t timed_until(const struct consensus *c, uint64_t clock)
{
    clock -= clock % stride(c);
    return is_fine(c) ? round_fine((int64_t)clock * c->settings.round_us) : clock;
}

/* The first one after a checkpoint's round. */
static uint64_t timed_after(const struct consensus *c, uint64_t round)
{
    return timed_until(c, round_of_clock(c, round) + stride(c));
}

static bool has_begun(const struct consensus *c, uint64_t round)
{
    return round_of_clock(c, round) <= c->round && round_is_fine(round) == is_fine(c);
}

/* ---- the next round; 0: none yet ---- */

/* The newest block that counts in a round had half a round's time to reach everybody. */
static int64_t settled_us(const struct consensus *c, uint64_t round)
{
    return (int64_t)round_of_clock(c, round) * c->settings.round_us - c->settings.round_us / 2;
}

/* The first one in which the head counts. All who have this head come to the same, whenever they got it. */
static uint64_t round_of_head(const struct consensus *c)
{
    uint64_t round = timed_after(c, round_at(c, c->head.time_us + c->settings.round_us / 2 - 1));
    return has_begun(c, round) ? round : timed_until(c, c->round);
}

/* After a vote of which nothing has come so far. Who is ahead of a quorum waits for it, however long that
 * takes. When a quorum has spoken and does not agree, the others have one round trip to decide it. */
static uint64_t round_after_open(struct consensus *c)
{
    uint64_t last = c->voter.lock.target_round;
    if (c->round >= c->pace.cast_in + (pace_is_stalled(c) ? ROUNDS_STALLED : c->settings.patience_rounds))
        return timed_until(c, c->round);
    struct standing s = standing_of(c, last);
    if (s.passed < consensus_quorum(c))
        return 0;
    if (!c->pace.grace_until_us)
        c->pace.grace_until_us = c->now_us + c->settings.round_us / 2 + pace_distance_us(c);
    if (c->now_us < c->pace.grace_until_us && may_succeed(c, last, s.awaited + s.liars))
        return 0;
    if (s.meeting > last)
        return has_begun(c, s.meeting) ? s.meeting : timed_until(c, c->round);
    return c->round > c->pace.cast_in ? timed_after(c, last)
                                      : 0; /* to disagree is worth one write in a round */
}

/* The validators for whose block the next vote is. A justified staged block may lie beside the head's chain.
 */
static uint32_t voting_set(const struct consensus *c)
{
    const struct fork_node *source = fork_choice_find(c->tree, finality_justified(c->finality)->block);
    return source && fork_node_is_withheld(source) ? fork_node_block(source)->tag : c->head_set;
}

static uint64_t round_wanted(struct consensus *c)
{
    uint64_t justified = finality_justified(c->finality)->round;
    uint64_t finalized = finality_finalized(c->finality)->round;
    bool is_open = c->pace.cast_in && c->voter.lock.target_round > justified &&
                   c->pace.finalized == finalized && c->pace.set == voting_set(c);
    if (is_open)
        return round_after_open(c);
    return justified > finalized + 1 ? justified + 1 : round_of_head(c);
}

/* ---- the vote ---- */

/* The block of the head's chain to vote for in a round; NULL: there is none that would be of use. */
static const struct fork_block *target_in(struct consensus *c, const struct fork_node *source, uint64_t round)
{
    const struct fork_node *node = fork_node_at_time(tree_head(c), settled_us(c, round));
    if (!fork_node_leads_to(source, node))
        node = source;
    if (node == fork_choice_root(c->tree) && !change_waits(c))
        return NULL;
    const struct fork_block *block = fork_node_block(node);
    return membership_has(votes_members_at(c, block), c->self) ? block : NULL;
}

/* A vote costs a write to the disk. While nobody could hear it, it is not worth that. */
static bool is_heard(const struct consensus *c)
{
    return c->peers_up || c->sets[c->head_set]->acting.count == 1;
}

static void vote_for(struct consensus *c, const struct fork_block *block, uint64_t round)
{
    struct checkpoint target = {.round = round};
    struct finality_lock lock;
    memcpy(target.block, block->hash, HASH_SIZE);
    if (!membership_has(votes_members_at(c, block), c->self) || !clock_is_shared(c, round) ||
        !voter_request(&c->voter, finality_justified(c->finality), &target, &lock))
        return;
    c->record_due = true;
    c->pace = (struct pace){
        .cast_in = c->round, .finalized = finality_finalized(c->finality)->round, .set = block->tag};
}

static void vote_request(struct consensus *c, uint64_t round)
{
    const struct fork_node *source = fork_choice_find(c->tree, finality_justified(c->finality)->block);
    if (source && fork_node_is_withheld(source)) {
        if (stage_is_checked(c, source))
            vote_for(c, fork_node_block(source), round);
        return;
    }
    if (!source || !fork_node_leads_to(source, tree_head(c)))
        return;
    const struct fork_block *block = target_in(c, source, round);
    if (!block || block->tag != c->head_set) { /* of earlier validators a quorum may be gone for good */
        round = later(round, round_of_head(c));
        block = target_in(c, source, round);
    }
    if (block)
        vote_for(c, block, round);
}

/* ---- the vote for a staged block ---- */

/* The latest round in which a vote for the block is known of a voter that is not a liar, from a source
 * between that round and the justified one; 0: none. */
static uint64_t round_of_others(const struct consensus *c, const struct fork_block *block, uint64_t source)
{
    uint64_t rounds[REGISTRY_MAX];
    uint32_t count = 0, liars = liars_tolerated(c);
    for (const struct vote *vote = c->votes; vote < c->votes + c->vote_count && count < REGISTRY_MAX; vote++)
        if (vote->number >= source && vote->number <= finality_justified(c->finality)->round &&
            !memcmp(vote->target, block->hash, HASH_SIZE) && round_of_clock(c, vote->round) <= c->round &&
            vote->round == c->nodes[node_find(c, vote->validator)].voted_round)
            rounds[count++] = vote->round;
    qsort(rounds, count, sizeof(*rounds), compare_numbers);
    return count > liars ? rounds[count - 1 - liars] : 0;
}

static bool last_vote_may_succeed(const struct consensus *c)
{
    struct standing s = standing_of(c, c->voter.target.round);
    return may_succeed(c, c->voter.target.round, s.awaited + s.liars);
}

/* Whether the last vote is from an earlier source, and may still justify a later checkpoint, of whatever
 * block. If each newly justified checkpoint caused another vote meanwhile, two series of links would overtake
 * each other for ever, and none would link consecutive rounds. */
static bool awaits_earlier_vote(const struct consensus *c)
{
    uint64_t justified = finality_justified(c->finality)->round;
    return c->voter.source.round != justified && c->voter.target.round > justified &&
           last_vote_may_succeed(c);
}

/* Those who wait in that way may be too few for a quorum, and so may the rest, whose round is an earlier one.
 * The rest then pass them, which ends their wait. 0: this node has nobody to pass. */
static uint64_t round_past_waiting(const struct consensus *c, const struct fork_block *block)
{
    uint64_t theirs = round_of_others(c, block, 0);
    return theirs > c->voter.target.round && !last_vote_may_succeed(c) ? theirs + 1 : 0;
}

/* All choose the same round, unless their lock is beyond it. Then the others join the one who is furthest. */
static void vote_staged(struct consensus *c, const struct fork_block *block, uint64_t first)
{
    const struct checkpoint *justified = finality_justified(c->finality);
    uint64_t round = later(later(round_fine(block->time_us), justified->round + 1),
                           round_of_others(c, block, justified->round));
    bool has_voted = c->voter.source.round == justified->round && c->voter.target.round >= round &&
                     !memcmp(c->voter.target.block, block->hash, HASH_SIZE);
    if (has_voted)
        round = round_past_waiting(c, block);
    if (round && !awaits_earlier_vote(c))
        vote_for(c, block, later(round, first));
}

void pace_note_status(struct consensus *c, const struct message *status)
{
    c->recovery.heard = true;
    c->recovery.justified = later(c->recovery.justified, status->justified.round);
}

/* A disk that is an older image has an older lock, and a vote from its source would surround the ones that it
 * has forgotten. So the first vote after a start waits until this node knows what its peers know to be
 * justified. A peer that only claims so delays it for a moment. */
static bool has_recovered(struct consensus *c)
{
    if (c->recovery.lost)
        return false;
    if (c->recovery.done || !c->peers_up)
        return true;
    bool informed = c->recovery.heard && finality_justified(c->finality)->round >= c->recovery.justified;
    c->recovery.done =
        informed || (llabs(c->now_us - c->recovery.since_us) >= RECOVERY_US && !consensus_behind(c));
    return c->recovery.done;
}

void pace_vote(struct consensus *c)
{
    if (c->round <= c->started_round || c->voter.waiting || !c->may_vote || !is_heard(c) || !has_recovered(c))
        return;
    const struct fork_node *staged = stage_candidate(c);
    if (staged && stage_held_until(c) > c->now_us) {
        uint64_t started = round_fine((int64_t)(c->started_round + 1) * c->settings.round_us);
        if (stage_is_checked(c, staged))
            vote_staged(c, fork_node_block(staged), later(last_used(c) + 1, started));
        return;
    }
    if (!is_fine(c) && last_used(c) >= c->round)
        return;
    uint64_t round = c->settings.patience_rounds ? round_wanted(c) : timed_until(c, c->round);
    if (!round)
        return;
    if (round_is_fine(round) != is_fine(c))
        round = round_of_head(c);
    if (round_of_clock(c, round) <= c->started_round)
        round = timed_after(c, c->started_round);
    if (round <= last_used(c))
        round = timed_after(c, last_used(c));
    if (has_begun(c, round))
        vote_request(c, round);
}
