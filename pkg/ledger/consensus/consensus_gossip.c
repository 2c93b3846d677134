/*
 * What the core does differently in a cluster that uses the overlay (docs/internals/gossip.md). See
 * consensus_internal.h.
 *
 * There, most peers are indirect: messages to them are relayed and may be lost, and their heads are unknown.
 * Blocks are announced to direct peers and fetched from them. Single votes reach only the voters, and the
 * others get those that finalize a block. Nothing is repeated unless finality is late.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "gossip/gossip.h"

#include <string.h>
#include <sys/param.h>

#define TERM_SLOTS 4 /* all servers must agree on this */
#define LATE_US 750000
#define REPAIR_ROUNDS 6 /* well below ATTESTATION_ROUNDS */
#define LAG_ROUNDS 4
#define REPAIR_DOUBLINGS 4
#define STATUS_BLOCKS 64 /* so that a peer can see that it is being left behind */
#define RESEND_US 1500000
#define RESEND_JITTER_US INT64_C(3000) /* times a byte of the key */
#define RESEND_DOUBLINGS 3
#define TURNS_DELAY_TERMS 2        /* by then another producer has had a whole term */
#define STAGGER_US INT64_C(100000) /* times a byte of the key: standby servers share one turn */
#define IGNORED_MAX_US 300000000   /* for which the blocks of others may lack this node's transactions */
#define BACK_OFF_RESENDS 2
#define DETOURS 3
#define USUAL_HOPS 3

bool spread_is_on(const struct consensus *c)
{
    return c->registry_count > GOSSIP_MESH_MAX &&
           (c->sets[c->head_set]->standby || c->direct_count < c->peers_up);
}

/* ---- peers ---- */

void spread_set_direct(struct consensus *c, uint32_t node, bool direct)
{
    uint32_t at = 0;
    while (at < c->direct_count && c->direct[at] < node)
        at++;
    uint16_t *entry = &c->direct[at];
    if (direct == (at < c->direct_count && *entry == node))
        return;
    if (direct) {
        memmove(entry + 1, entry, (c->direct_count++ - at) * sizeof(*entry));
        *entry = (uint16_t)node;
    } else {
        memmove(entry, entry + 1, (--c->direct_count - at) * sizeof(*entry));
    }
}

int64_t spread_distance_us(const struct consensus *c, uint32_t node)
{
    if (!c->nodes[node].indirect || !c->direct_count)
        return c->nodes[node].distance_us;
    int64_t sum_us = 0;
    for (uint32_t i = 0; i < c->direct_count; i++)
        sum_us += c->nodes[c->direct[i]].distance_us;
    int64_t guess_us = USUAL_HOPS * sum_us / c->direct_count;
    return guess_us < DISTANCE_MAX_US ? guess_us : DISTANCE_MAX_US;
}

static uint32_t direct_in_turn(struct consensus *c)
{
    return c->direct[c->repeated_count++ % c->direct_count];
}

/* ---- finality ---- */

static bool is_late(const struct consensus *c)
{
    return c->spread.waiting_us && c->now_us - c->spread.waiting_us >= LATE_US + 2 * pace_distance_us(c);
}

/* The votes from the finalized checkpoint to the next round, which are all that it takes to accept it. */
static void send_finalizing_votes(struct consensus *c)
{
    const struct checkpoint *final = finality_finalized(c->finality);
    mem_auto struct vote *votes = mem_calloc(c->vote_count + 1, sizeof(*votes));
    struct message message = {.type = MESSAGE_VOTES, .votes = votes};
    for (size_t i = 0; i < c->vote_count && message.vote_count < MESSAGE_VOTES_MAX; i++)
        if (c->votes[i].number == final->round && c->votes[i].round == final->round + 1)
            votes[message.vote_count++] = c->votes[i];
    if (message.vote_count)
        out_send(c, NO_NODE, &message);
}

/* Its producer answers for a block, because voters may differ on who produces now. */
static bool announces_finality(const struct consensus *c)
{
    struct block_header header;
    if (c->chain_ops->header_at(c->store, c->final_height, &header, NULL))
        return false;
    uint32_t maker = node_find(c, header.producer);
    bool able = maker != NO_NODE && node_votes(c, maker) && node_is_live(c, maker);
    return c->self == (able ? maker : c->producer);
}

static void finalized(struct consensus *c)
{
    if (announces_finality(c))
        send_finalizing_votes(c);
    if (is_late(c) || c->final_height / STATUS_BLOCKS != c->spread.final_height / STATUS_BLOCKS)
        for (uint32_t i = 0; i < c->direct_count; i++)
            sync_status(c, c->direct[i]);
    sync_have_rest(c);
    c->spread.repair_doublings = is_late(c) ? c->spread.repair_doublings / 2 : 0;
    c->spread.final_height = c->final_height;
    c->spread.waiting_us = 0;
}

/* Standby servers get attestations only from repairs. If those expired in between, the fork choice would
 * alternate between the heaviest branch and the longest. */
static void renew_attestations(struct consensus *c)
{
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        const struct node *n = &c->nodes[m->place];
        if (n->up && n->attestation.kind && node_votes(c, m->place))
            fork_choice_attest(c->tree, m->place, c->round, n->attestation.target);
    }
}

void spread_note_votes(struct consensus *c, uint32_t from, const struct message *message)
{
    if (message->vote_count == 1 && message->votes->kind == VOTE_ATTESTATION)
        c->nodes[from].attests_late = message->votes->round + LAG_ROUNDS < c->round;
}

/* Finality stays late although what arrives is fresh, so a relay may be dropping votes. */
static bool suspects_loss(const struct consensus *c)
{
    const struct member_set *set = c->sets[c->head_set];
    uint32_t late = 0;
    for (const struct member *m = set->members; m < set->members + set->count; m++)
        late += c->nodes[m->place].up && c->nodes[m->place].attests_late;
    return node_votes(c, c->self) && c->spread.repair_doublings > 1 && 3 * late < set->acting.count;
}

static void send_votes_to_direct_voters(struct consensus *c)
{
    for (uint32_t i = 0; i < c->direct_count; i++)
        if (node_votes(c, c->direct[i]))
            votes_send(c, c->direct[i], true);
}

/* Without finality, all need the attestations to choose a branch. If a quorum is live, the cause is more
 * likely overload than loss, and repeating at a constant rate would keep it so. */
void spread_repair(struct consensus *c)
{
    uint32_t *doublings = &c->spread.repair_doublings;
    if (c->nodes[c->self].standby && pace_quorum_is_live(c))
        renew_attestations(c);
    if (is_late(c) && c->round % REPAIR_ROUNDS == c->nodes[c->self].key[0] % REPAIR_ROUNDS &&
        suspects_loss(c))
        send_votes_to_direct_voters(c);
    if (!is_late(c) || c->round < c->repeated_round + (REPAIR_ROUNDS << *doublings) || !c->direct_count)
        return;
    *doublings = pace_quorum_is_live(c) ? *doublings + (*doublings < REPAIR_DOUBLINGS) : 0;
    c->repeated_round = c->round;
    uint32_t peer = direct_in_turn(c);
    sync_status(c, peer);
    if (node_votes(c, c->self))
        votes_send(c, c->producer == c->self ? NO_NODE : peer, false);
}

/* ---- producers ---- */

/* This depends only on the chain, unlike spread_is_on. */
bool spread_has_terms(const struct consensus *c)
{
    return c->registry_count > GOSSIP_MESH_MAX && c->sets[c->head_set]->standby;
}

/* If the producer changed faster than overloaded servers read their messages, each would build on a stale
 * head. */
uint64_t spread_term(const struct consensus *c, uint64_t slot)
{
    return spread_has_terms(c) ? slot / TERM_SLOTS : slot;
}

static int64_t term_us(const struct consensus *c)
{
    return TERM_SLOTS * c->settings.roles.slot_us;
}

/* While finality is late, an old head more likely means unread blocks than an idle producer. */
int64_t spread_handover_us(const struct consensus *c)
{
    if (!spread_has_terms(c) || !chain_is_active(c) || !pace_quorum_is_live(c))
        return 0;
    return is_late(c) ? term_us(c) - c->settings.roles.slot_us : c->settings.roles.slot_us;
}

/* ---- transactions ---- */

static int64_t resend_after_us(const struct consensus *c)
{
    uint32_t doublings = c->spread.resends < RESEND_DOUBLINGS ? c->spread.resends : RESEND_DOUBLINGS;
    return (RESEND_US + c->nodes[c->self].key[0] * RESEND_JITTER_US + 2 * pace_distance_us(c)) << doublings;
}

/* Overloaded voters read a transaction only after their term. If all servers sent theirs to each new
 * producer, that would never end. */
bool spread_backs_off(const struct consensus *c)
{
    return spread_is_on(c) && c->spread.resends >= BACK_OFF_RESENDS && c->producer != c->self;
}

/* After a reorg, hundreds of servers have transactions to replay. If each produced a block when its turn
 * came, that would cause the next reorg. So turns begin late, and anew with each block. */
int64_t spread_turns_begin_us(const struct consensus *c, int64_t pending_since_us)
{
    if (!spread_is_on(c))
        return pending_since_us;
    int64_t quiet_us = MIN(MAX(pending_since_us, c->spread.block_us), pending_since_us + IGNORED_MAX_US);
    return quiet_us + TURNS_DELAY_TERMS * term_us(c) +
           (c->nodes[c->self].standby ? c->nodes[c->self].key[0] * STAGGER_US : 0);
}

/* A relay on the path to the producer may be dropping them. Direct peers pass them on along their own paths.
 */
void spread_detour(struct consensus *c, struct tx **txs, size_t count)
{
    struct message message = {.type = MESSAGE_TXS, .txs = txs, .tx_count = count};
    if (c->spread.detour_due && count && c->nodes[c->producer].indirect)
        for (uint32_t i = 0; i < MIN(c->direct_count, DETOURS); i++)
            out_send(c, direct_in_turn(c), &message);
    c->spread.detour_due = false;
}

static void resend(struct consensus *c)
{
    size_t place = 0;
    struct pending_item *item = pending_next(c->pending, &place);
    if (!item || c->producer == c->self || c->now_us - item->since_us < RESEND_US) {
        c->spread.resends = 0;
        return;
    }
    if (c->now_us - c->spread.resent_us < resend_after_us(c))
        return;
    c->spread.resent_us = c->now_us;
    c->spread.resends++;
    bool overloaded = is_late(c) && c->spread.block_us - c->head.time_us > c->settings.round_us;
    c->spread.detour_due = !overloaded;
    for (; item; item = pending_next(c->pending, &place))
        item->sent_to = 0;
    c->forward_due = true;
}

void spread_act(struct consensus *c)
{
    if (!spread_is_on(c) || !c->tree)
        return;
    if (c->final_height != c->spread.final_height)
        finalized(c);
    if (!chain_is_active(c))
        c->spread.waiting_us = 0;
    else if (!c->spread.waiting_us)
        c->spread.waiting_us = c->now_us;
    resend(c);
}
