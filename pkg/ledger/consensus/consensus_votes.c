/* Attestations, checkpoint votes, finalization, and quorum certificates. See consensus_internal.h. */
#include "consensus/consensus_internal.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define ROUNDS_SAID_AGAIN 8

uint64_t round_at(const struct consensus *c, int64_t time_us)
{
    return (uint64_t)(time_us / c->settings.round_us);
}

uint64_t round_of_clock(const struct consensus *c, uint64_t round)
{
    return round_is_fine(round) ? round_time_us(round) / (uint64_t)c->settings.round_us : round;
}

uint64_t round_derived(const struct consensus *c, int64_t block_us)
{
    return block_us >= c->fine_since_us ? round_fine(block_us) : round_at(c, block_us);
}

uint32_t liars_tolerated(const struct consensus *c)
{
    uint32_t acting = c->sets[c->head_set]->acting.count;
    return c->chain.byzantine && acting ? (acting - 1) / 3 : 0;
}

uint64_t rounds_of_skew(const struct consensus *c)
{
    return (uint64_t)((SKEW_US + c->settings.round_us - 1) / c->settings.round_us);
}

const struct membership *votes_members_at(void *arg, const struct fork_block *block)
{
    const struct consensus *c = arg;
    return &c->sets[block->tag]->acting;
}

/* ---- contradictions ---- */

static void finality_changed(struct consensus *c, enum finality_change change);

static void equivocated(struct consensus *c, uint32_t node, struct message *proof)
{
    struct node *n = &c->nodes[node];
    if (n->equivocated || node == c->self)
        return;
    n->equivocated = true;
    c->liar_due = true;
    message_encode(&n->proof, proof);
    out_send(c, NO_NODE, proof);
    out_blame(c, node, true, "it signed contradicting messages (equivocation)");
    c->head_stale = true;
    if (!c->tree)
        return;
    fork_choice_exclude(c->tree, node);
    if (c->chain.byzantine)
        finality_changed(c, finality_proven(c->finality, node));
}

void votes_of_liars(struct consensus *c)
{
    for (uint32_t i = 0; i < c->node_count; i++) {
        if (!c->nodes[i].equivocated)
            continue;
        fork_choice_exclude(c->tree, i);
        if (c->chain.byzantine)
            finality_proven(c->finality, i);
    }
}

void proofs_send(struct consensus *c, uint32_t to)
{
    for (uint32_t i = 0; i < c->node_count; i++)
        if (c->nodes[i].proof.len)
            out_send_encoded(c, to, &c->nodes[i].proof);
}

static void votes_prove(struct consensus *c, uint32_t node, const struct vote *a, const struct vote *b)
{
    struct vote both[2] = {*a, *b};
    struct message proof = {.type = MESSAGE_PROOF, .votes = both, .vote_count = 2};
    equivocated(c, node, &proof);
}

/* Where nobody is assumed to lie, contradicting votes of one key come from two machines that have it, in a
 * partition or one after the other. One of them is refused (peer/clone.h), and the other is to stay. So there
 * a contradiction counts only when one process sent both votes as it cast them. */
static void votes_contradict(struct consensus *c, uint32_t node, const struct vote *a, const struct vote *b)
{
    if (c->chain.byzantine)
        votes_prove(c, node, a, b);
}

static void check_cast(struct consensus *c, uint32_t node, const struct vote *vote)
{
    struct vote *last = &c->nodes[node].cast[vote->kind == VOTE_CHECKPOINT];
    if (last->kind && vote_conflict(last, vote) != VOTE_CONFLICT_NONE)
        votes_prove(c, node, last, vote);
    *last = *vote;
}

static void headers_prove(struct consensus *c, uint32_t node, const struct block_header *a,
                          const struct block_header *b)
{
    bool ascending = memcmp(a->hash, b->hash, HASH_SIZE) < 0;
    struct message proof = {.type = MESSAGE_PROOF, .headers = {ascending ? *a : *b, ascending ? *b : *a}};
    equivocated(c, node, &proof);
}

void proposal_note(struct consensus *c, const struct block_header *header)
{
    uint32_t node = node_find(c, header->producer);
    if (node == NO_NODE || c->nodes[node].equivocated)
        return;
    struct node *n = &c->nodes[node];
    n->silent_until_us = 0;
    for (uint32_t i = 0; i < n->proposal_count; i++) {
        if (memcmp(n->proposals[i].hash, header->hash, HASH_SIZE) == 0)
            return;
        if (block_headers_conflict(&n->proposals[i], header)) {
            headers_prove(c, node, &n->proposals[i], header);
            return;
        }
    }
    if (!n->proposals)
        n->proposals = mem_calloc(PROPOSALS_MAX, sizeof(*n->proposals));
    n->proposals[n->proposal_next++ % PROPOSALS_MAX] = *header;
    if (n->proposal_count < PROPOSALS_MAX)
        n->proposal_count++;
}

void proof_load(struct consensus *c, const struct message *proof)
{
    uint32_t node = node_ensure(c, proof->votes ? proof->votes[0].validator : proof->headers[0].producer);
    if (node == NO_NODE || node == c->self || c->nodes[node].equivocated)
        return;
    c->nodes[node].equivocated = true;
    c->liar_due = true;
    message_encode(&c->nodes[node].proof, proof);
}

void receive_proof(struct consensus *c, uint32_t from, const struct message *message)
{
    const uint8_t *key = message->votes ? message->votes[0].validator : message->headers[0].producer;
    const uint8_t *chain = message->votes ? message->votes[0].chain : c->chain.id;
    uint32_t node = node_find(c, key);
    (void)from;
    if (node == NO_NODE || node == c->self || memcmp(chain, c->chain.id, HASH_SIZE) != 0)
        return;
    struct message copy = *message;
    equivocated(c, node, &copy);
}

/* ---- votes for checkpoints ---- */

static bool vote_matters(const struct consensus *c, const struct vote *vote)
{
    return vote->round > finality_finalized(c->finality)->round;
}

/* Keeps a vote that is new; one that contradicts another of the same voter proves it, and counts all the same
 * (finality.h). */
bool vote_store(struct consensus *c, const struct vote *vote)
{
    uint32_t node = node_find(c, vote->validator);
    unsigned in_round = 0, open = 0;
    assert(node != NO_NODE && vote->kind == VOTE_CHECKPOINT);
    if (c->chain.byzantine && c->nodes[node].equivocated)
        return false; /* it counts for everything already */
    for (size_t i = 0; i < c->vote_count; i++) {
        const struct vote *other = &c->votes[i];
        if (memcmp(other->validator, vote->validator, VOTE_KEY_SIZE) != 0)
            continue;
        if (vote_conflict(other, vote) != VOTE_CONFLICT_NONE)
            votes_contradict(c, node, other, vote);
        else if (other->round == vote->round)
            return false;
        in_round += other->round == vote->round;
        open += other->round > finality_justified(c->finality)->round;
    }
    if (in_round >= 2 || open >= VOTES_OPEN_MAX || c->vote_count >= VOTES_MAX)
        return false;
    if (c->vote_count == c->vote_cap) {
        c->vote_cap = c->vote_cap ? 2 * c->vote_cap : 32;
        c->votes = mem_reallocarray(c->votes, c->vote_cap, sizeof(*c->votes));
    }
    c->votes[c->vote_count++] = *vote;
    if (vote->round > c->nodes[node].voted_round)
        c->nodes[node].voted_round = vote->round;
    return true;
}

/* Cast within so many rounds of the clock; or one of the last of its voter, who may still wait for others. */
static bool is_recent(const struct consensus *c, const struct vote *vote, uint64_t rounds)
{
    return round_of_clock(c, vote->round) + rounds >= c->round ||
           vote->round + 1 >= c->nodes[node_find(c, vote->validator)].voted_round;
}

/* Without a quorum a vote is of no use once the voters have gone on. */
void votes_forget(struct consensus *c)
{
    uint64_t before = c->round > ROUNDS_KEPT ? c->round - ROUNDS_KEPT : 0;
    uint64_t justified = finality_justified(c->finality)->round;
    finality_forget(c->finality, before);
    finality_forget_from(c->finality, ROUND_FINE, round_fine((int64_t)before * c->settings.round_us));
    size_t kept = 0;
    for (size_t i = 0; i < c->vote_count; i++)
        if (vote_matters(c, &c->votes[i]) &&
            (c->votes[i].round <= justified + 1 || is_recent(c, &c->votes[i], ROUNDS_KEPT)))
            c->votes[kept++] = c->votes[i];
    c->vote_count = kept;
}

static void finality_changed(struct consensus *c, enum finality_change change)
{
    if (change == FINALITY_UNCHANGED)
        return;
    c->head_stale = true;
    c->may_vote = true;
    if (change != FINALITY_FINALIZED)
        return;
    change_finalized(c);
    votes_forget(c);
    tree_finalized(c);
}

/* The count of old votes is forgotten in each round. A late vote or a late block may yet make a quorum of
 * them: of those that are like one, or with NULL of all. */
static void votes_recount(struct consensus *c, const struct vote *like)
{
    enum finality_change most = FINALITY_UNCHANGED;
    for (size_t i = 0; i < c->vote_count; i++) {
        const struct vote *vote = &c->votes[i];
        if (round_of_clock(c, vote->round) + ROUNDS_KEPT >= c->round ||
            (like && !vote_same_statement(vote, like)))
            continue;
        enum finality_change change = finality_vote(c->finality, node_find(c, vote->validator), vote);
        most = change > most ? change : most;
    }
    finality_changed(c, most);
}

void votes_settle(struct consensus *c)
{
    if (c->settle_due) {
        c->settle_due = false;
        finality_changed(c, finality_settle(c->finality));
        votes_recount(c, NULL);
        for (size_t i = 0; i < c->vote_count && !c->settle_due; i++)
            c->settle_due = !fork_choice_find(c->tree, c->votes[i].target);
    }
    if (memcmp(finality_finalized(c->finality)->block, c->final_hash, HASH_SIZE) != 0)
        tree_finalized(c);
}

static void checkpoint_vote(struct consensus *c, uint32_t node, const struct vote *vote)
{
    if (!vote_matters(c, vote) || !vote_store(c, vote))
        return;
    if (!fork_choice_find(c->tree, vote->target) || !fork_choice_find(c->tree, vote->source))
        c->settle_due = true;
    if (round_of_clock(c, vote->round) + ROUNDS_KEPT < c->round)
        votes_recount(c, vote);
    else
        finality_changed(c, finality_vote(c->finality, node, vote));
    change_voted(c, vote);
}

/* It ages from when it came: where all come late, each node would count itself alone, and stay on its branch.
 */
static void attestation(struct consensus *c, uint32_t node, const struct vote *vote)
{
    struct vote *newest = &c->nodes[node].attestation;
    if (newest->kind && vote_conflict(newest, vote) != VOTE_CONFLICT_NONE)
        votes_contradict(c, node, newest, vote);
    if (newest->kind && newest->round >= vote->round)
        return;
    *newest = *vote;
    uint64_t came = round_at(c, c->now_us);
    fork_choice_withdraw(c->tree, node);
    fork_choice_attest(c->tree, node, came > vote->round ? came : vote->round, vote->target);
    c->head_stale = true;
}

/* Votes from outside the committee must neither steer the fork choice nor fill the store of votes. Branches
 * may disagree about a seat until its change is final, so attestations count until then. A key that is not
 * registered may have been invented by a Byzantine node. */
static bool lacks_seat(const struct consensus *c, uint32_t node, const struct vote *vote)
{
    if (!c->nodes[node].standby && (c->nodes[node].registered || !c->chain.byzantine))
        return false;
    const struct fork_node *at =
        vote->kind == VOTE_CHECKPOINT ? fork_choice_find(c->tree, vote->target) : fork_choice_root(c->tree);
    return !at || !membership_has(&c->sets[fork_node_block(at)->tag]->acting, node);
}

void receive_votes(struct consensus *c, uint32_t from, const struct message *message)
{
    uint64_t at_hand = round_at(c, c->now_us), latest = at_hand + ROUNDS_AHEAD;
    if (c->alone)
        return;
    for (size_t i = 0; i < message->vote_count; i++) {
        const struct vote *vote = &message->votes[i];
        uint32_t node = node_find(c, vote->validator);
        uint64_t round = vote->kind == VOTE_CHECKPOINT ? round_of_clock(c, vote->round) : vote->round;
        if (node == NO_NODE || round > latest || /* our own, too: a crash may have cost us them */
            memcmp(vote->chain, c->chain.id, HASH_SIZE) != 0)
            continue;
        if (node == from && message->vote_count == 1) /* what is repeated or passed on comes in batches */
            check_cast(c, node, vote);
        if (lacks_seat(c, node, vote))
            continue;
        if (node != c->self)
            clock_heard(c, (int64_t)round * c->settings.round_us);
        if (round > c->seen_round && round <= at_hand + rounds_of_skew(c) &&
            membership_has(&c->sets[c->head_set]->acting, node))
            c->seen_round = round;
        if (vote->kind == VOTE_CHECKPOINT)
            checkpoint_vote(c, node, vote);
        else if (vote->kind == VOTE_ATTESTATION)
            attestation(c, node, vote);
    }
}

/* ---- what this node says ---- */

static void vote_send(struct consensus *c, struct vote *vote)
{
    /* The durable record covers it, so this node does not contradict it after a crash. */
    if (vote->kind == VOTE_CHECKPOINT)
        assert(vote->number == c->voter.lock.source_round && vote->round == c->voter.lock.target_round);
    else
        assert(vote->round >= c->attest_from && vote->round <= c->attest_until);
    memcpy(vote->chain, c->chain.id, HASH_SIZE);
    vote_sign(vote, c->secret_key);
    struct message message = {.type = MESSAGE_VOTES, .votes = vote, .vote_count = 1};
    out_send(c, NO_NODE, &message);
}

/* Two heads in one round would be a contradiction, after a crash too: rounds are reserved in the record. */
static void attest(struct consensus *c)
{
    if (!c->attest_due || c->round < c->attest_from ||
        !membership_has(&c->sets[c->head_set]->acting, c->self))
        return;
    if (!c->peers_up && pace_is_stalled(c)) { /* for its own choice of a head it needs no statement */
        fork_choice_attest(c->tree, c->self, c->round, c->head.hash);
        return;
    }
    if (c->round > c->attest_until) {
        c->record_due = true;
        return;
    }
    assert(c->round > c->attested_round);
    c->attested_round = c->round;
    c->attest_due = false;
    struct vote vote = {.kind = VOTE_ATTESTATION, .round = c->round};
    memcpy(vote.target, c->head.hash, HASH_SIZE);
    vote_send(c, &vote);
    attestation(c, c->self, &vote);
}

static bool attestation_is_stale(const struct consensus *c)
{
    const struct vote *last = &c->nodes[c->self].attestation;
    return !last->kind || c->round >= last->round + pace_beat(c) ||
           memcmp(last->target, c->head.hash, HASH_SIZE) != 0;
}

/* The lock that the record holds is durable, so the vote may leave. */
void votes_recorded(struct consensus *c)
{
    c->attest_until = c->record_reserves;
    if (c->tree && chain_is_active(c))
        attest(c);
    if (!c->record_in_flight_votes)
        return;
    c->record_in_flight_votes = false;
    struct vote vote;
    voter_persisted(&c->voter, &vote);
    vote_send(c, &vote);
    share_send(c, &vote);
    if (c->tree)
        checkpoint_vote(c, c->self, &vote);
}

static uint32_t peer_in_turn(const struct consensus *c, uint64_t turn)
{
    uint32_t index = c->peers_up ? (uint32_t)(turn % c->peers_up) : 0;
    for (uint32_t i = 0; i < c->node_count; i++)
        if (c->nodes[i].up && index-- == 0)
            return i;
    return NO_NODE;
}

/* Those up to a round, which show what is justified; then the recent ones. */
static void votes_collect(const struct consensus *c, struct message *message, uint64_t up_to)
{
    for (size_t i = c->vote_count; i-- > 0 && message->vote_count < MESSAGE_VOTES_MAX;)
        if (c->votes[i].round <= up_to)
            message->votes[message->vote_count++] = c->votes[i];
    for (size_t i = c->vote_count; i-- > 0 && message->vote_count < MESSAGE_VOTES_MAX;)
        if (c->votes[i].round > up_to && is_recent(c, &c->votes[i], ROUNDS_SAID_AGAIN))
            message->votes[message->vote_count++] = c->votes[i];
}

void votes_send(struct consensus *c, uint32_t to, bool all)
{
    struct message message = {.type = MESSAGE_VOTES,
                              .votes = mem_alloc(MESSAGE_VOTES_MAX * sizeof(struct vote))};
    uint64_t justified = c->finality ? finality_justified(c->finality)->round + 1 : 0;
    for (uint32_t i = 0; i < c->node_count && message.vote_count < MESSAGE_VOTES_MAX / 2; i++)
        if (c->nodes[i].attestation.kind && c->nodes[i].attestation.round + ATTESTATION_ROUNDS >= c->round)
            message.votes[message.vote_count++] = c->nodes[i].attestation;
    votes_collect(c, &message, all ? justified : 0);
    if (message.vote_count)
        out_send(c, to, &message);
    free(message.votes);
}

/* What was said once may have been lost, so with each beat, in the middle of a round, one peer hears the
 * latest again. */
static void say_again(struct consensus *c)
{
    bool middle = c->now_us - c->round_began_us >= c->settings.round_us / 2;
    if (!middle || c->middle_round == c->round)
        return;
    c->middle_round = c->round;
    sync_have_rest(c);
    if (spread_is_on(c)) {
        spread_repair(c);
        return;
    }
    if (c->round < c->repeated_round + pace_beat(c))
        return;
    c->repeated_round = c->round;
    uint32_t peer = peer_in_turn(c, c->repeated_count++);
    if (peer == NO_NODE)
        return;
    sync_status(c, peer);
    votes_send(c, peer, false);
}

void votes_act(struct consensus *c)
{
    uint64_t round = round_at(c, c->now_us);
    if (c->alone || !c->tree)
        return;
    /* Nobody waits for a slow clock: the fastest one begins the rounds. */
    if (round < c->seen_round)
        round = c->seen_round;
    if (round > c->round) {
        c->round = round;
        c->round_began_us = c->now_us;
        pace_round_began(c);
        votes_forget(c);
        c->head_stale = true; /* attestations age */
        if (chain_is_active(c)) {
            c->attest_due = attestation_is_stale(c);
            attest(c);
        }
    }
    if (!chain_is_active(c))
        return;
    pace_vote(c);
    say_again(c);
}
