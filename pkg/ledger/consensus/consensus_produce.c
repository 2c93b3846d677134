/*
 * Block production: which validator produces, the handover of a slot, and building a block. See
 * consensus_internal.h; docs/internals/consensus.md gives the reasons.
 */
#include "consensus/consensus_internal.h"

#include <string.h>

#define AHEAD_US (9 * 1000 * 1000) /* of the clock, at most */
#define SPARING_US (100 * 1000)    /* between two blocks while somebody catches up; well below a turn */
#define STANDBY_TURNS_MAX 16       /* or the last of 1,000 would wait minutes for a silent producer */
#define STANDBY_STRIDE 7919        /* a prime above REGISTRY_MAX */

/* ---- turns ---- */

static uint64_t slot_now(const struct consensus *c)
{
    return roles_slot(&c->settings.roles, c->now_us);
}

/* Those who make blocks, shuffled for the slot. Those who do not vote come last: for a
 * part of the network in which there is nobody else. */
static void order_make(struct consensus *c, uint64_t slot)
{
    if (c->order_valid && c->order_slot == slot)
        return;
    uint32_t places[REGISTRY_MAX], order[REGISTRY_MAX], n = 0;
    for (size_t i = 0; i < c->registry_count; i++)
        if (node_votes(c, c->places[i]))
            places[n++] = c->places[i];
    if (c->registry_count == 0)
        places[n++] = node_find(c, c->genesis.producer);
    roles_order(order, n, c->seed.seed, spread_term(c, slot));
    for (uint32_t i = 0; i < n; i++)
        c->order[i] = places[order[i]];
    /* Over the overlay, few would notice that the first of these lags. So they rotate too. */
    uint64_t first = spread_has_terms(c) ? spread_term(c, slot) * STANDBY_STRIDE : 0;
    for (size_t i = 0; i < c->registry_count; i++) {
        uint32_t place = c->places[(first + i) % c->registry_count];
        if (!node_votes(c, place))
            c->order[n++] = place;
    }
    c->order_count = n;
    c->order_slot = slot;
    c->order_valid = true;
}

/* Turned about in the middle of a slot, the order could put somebody first who has yielded the slot to
 * another, and each would take the other for the producer. Who is new comes last until the next slot. */
void order_reload(struct consensus *c, const struct block *block)
{
    order_make(c, roles_slot(&c->settings.roles, c->head.time_us));
    if (!block_changes_members(block)) {
        seed_reload(c);
        return;
    }
    registry_reload(c);
    bool ordered[NODES_MAX] = {0};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->order_count; i++)
        if (node_is_registered(c, c->order[i])) {
            ordered[c->order[i]] = true;
            c->order[kept++] = c->order[i];
        }
    c->order_count = kept;
    for (size_t i = 0; i < c->registry_count; i++)
        if (c->places[i] != NO_NODE && !ordered[c->places[i]])
            c->order[c->order_count++] = c->places[i];
    c->order_valid = c->order_count > 0;
}

/* The first in the slot's order who is ready; when nobody is, the first who is live. */
uint32_t producer_of(struct consensus *c, uint64_t slot)
{
    if (c->alone)
        return c->self;
    if (c->yielded_slot >= slot && c->yielded_slot > 0 && node_is_ready(c, c->yielded_to))
        return c->yielded_to;
    order_make(c, slot);
    for (uint32_t i = 0; i < c->order_count; i++)
        if (c->order[i] != NO_NODE && node_is_ready(c, c->order[i]))
            return c->order[i];
    for (uint32_t i = 0; i < c->order_count; i++)
        if (c->order[i] != NO_NODE && node_is_live(c, c->order[i]))
            return c->order[i];
    return NO_NODE;
}

/* How many live ones are before this node; NO_NODE when it makes no blocks. */
static uint32_t turn_of_self(struct consensus *c, uint64_t slot)
{
    uint32_t before = 0;
    order_make(c, slot);
    for (uint32_t i = 0; i < c->order_count; i++) {
        if (c->order[i] == c->self)
            return before || producer_of(c, slot) == c->self ? before : 1;
        before += c->order[i] != NO_NODE && node_is_ready(c, c->order[i]);
        if (before == STANDBY_TURNS_MAX && c->nodes[c->self].standby)
            return before;
    }
    return NO_NODE;
}

void producer_update(struct consensus *c)
{
    uint32_t producer = producer_of(c, slot_now(c));
    if (producer == c->producer)
        return;
    c->forward_due |= !spread_backs_off(c);
    c->producer = producer;
    if (producer == c->self)
        passed_recall(c);
}

/* ---- hand-over ---- */

static bool handover_is_here(const struct consensus *c)
{
    return c->handover_known && chain_has(c, c->handover_height, c->handover);
}

/* A turn. From far away the last block of the slot before takes longer; but some of this one has to be left.
 */
static int64_t take_until(const struct consensus *c, uint64_t slot)
{
    int64_t turn = c->settings.turn_us, most = c->settings.roles.slot_us - turn;
    int64_t way = (pace_distance_us(c) + turn) / 2;
    int64_t arrival = roles_slot_start_us(&c->settings.roles, slot) + (way < most ? way : most);
    return arrival > c->now_us + turn ? arrival : c->now_us + turn;
}

/* The producer of a slot goes on where the one before stopped, when that one is still at work. */
static int64_t grant_at(struct consensus *c, uint64_t slot)
{
    uint32_t last = node_find(c, c->head.producer);
    if (c->granted_slot == slot)
        return c->now_us;
    int64_t patience_us = spread_handover_us(c);
    bool at_work = last != NO_NODE && last != c->self && c->nodes[last].up &&
                   (patience_us || c->now_us - c->head.time_us < RECENT_US);
    if (spread_term(c, c->taken_slot) != spread_term(c, slot) && at_work) {
        struct message take = {.type = MESSAGE_TAKE, .slot = slot};
        c->taken_slot = slot;
        c->take_until_us = patience_us ? c->now_us + patience_us : take_until(c, slot);
        c->handover_known = false;
        out_send(c, last, &take);
    }
    if (at_work && c->now_us < c->take_until_us && !handover_is_here(c))
        return c->take_until_us;
    c->granted_slot = slot;
    return c->now_us;
}

static void handover_answer(struct consensus *c, uint32_t to, uint64_t slot)
{
    struct message message = {.type = MESSAGE_HANDOVER, .slot = slot, .height = c->head.height};
    memcpy(message.hash, c->head.hash, HASH_SIZE);
    out_send(c, to, &message);
}

void handover_send(struct consensus *c)
{
    if (c->handover_slot)
        handover_answer(c, c->handover_to, c->handover_slot);
    c->handover_slot = 0;
}

void receive_take(struct consensus *c, uint32_t from, const struct message *message)
{
    uint64_t slot = message->slot, now = slot_now(c);
    if (spread_term(c, slot) < spread_term(c, now) || slot > now + 2 || slot <= c->yielded_slot)
        return;
    order_make(c, slot);
    uint32_t i = 0;
    while (i < c->order_count && c->order[i] != from &&
           (c->order[i] == NO_NODE || !node_is_ready(c, c->order[i])))
        i++;
    if (i == c->order_count || c->order[i] != from)
        return;
    c->yielded_slot = slot;
    c->yielded_to = from;
    c->handover_to = from;
    c->handover_slot = slot;
    bool own_flight = c->flight && c->flight->from == NO_NODE && c->flight->persist.block;
    if (!own_flight)
        handover_send(c);
    producer_update(c);
}

void receive_handover(struct consensus *c, uint32_t from, const struct message *message)
{
    if (message->slot == c->taken_slot && !c->handover_known) {
        c->handover_known = true;
        c->handover_height = message->height;
        memcpy(c->handover, message->hash, HASH_SIZE);
    }
    sync_note_have(c, from, message->height, message->hash, false);
    answers_release(c);
}

/* ---- making a block ---- */

static int64_t oldest_own_since(struct consensus *c)
{
    size_t place = 0;
    const struct pending_item *item;
    while ((item = pending_next(c->pending, &place)))
        if (item->from == 0)
            return item->since_us;
    return INT64_MAX;
}

/* While the last block is on its way to another disk, transactions gather for the next one: nobody is
 * answered before that anyway, and a block costs every node much the same, however much is in it. For
 * the same reason few and large blocks let a node catch up that never would with many small ones. */
static int64_t batch_at(const struct consensus *c)
{
    int64_t spared = c->head.time_us + SPARING_US;
    if (spared > c->now_us && c->head.time_us <= c->now_us + BATCH_US && lag_has_straggler(c))
        return spared;
    uint32_t last = node_find(c, c->head.producer);
    if (last != c->self || answers_safe_height(c) >= c->head.height)
        return c->now_us;
    int64_t at = c->head.time_us + BATCH_US;
    return at > c->now_us && at <= c->now_us + BATCH_US ? at : c->now_us;
}

int64_t produce_at(struct consensus *c)
{
    if (c->flight || pending_count(c->pending) == 0)
        return INT64_MAX;
    if (c->alone)
        return c->now_us;
    if (c->switching || c->now_us < c->retry_us)
        return c->now_us < c->retry_us ? c->retry_us : INT64_MAX;
    int64_t held_us = stage_held_until(c);
    if (held_us > c->now_us)
        return held_us;
    uint64_t slot = slot_now(c);
    uint32_t turn = turn_of_self(c, slot);
    if (turn == NO_NODE)
        return INT64_MAX;
    if (sync_is_behind(c, 0))
        return c->now_us + ASK_LATER_US;
    if (turn == 0) {
        int64_t granted = grant_at(c, slot), batch = batch_at(c);
        return granted > batch ? granted : batch;
    }
    int64_t since = oldest_own_since(c);
    if (since == INT64_MAX)
        return INT64_MAX;
    since = since > c->stage.ended_us ? since : c->stage.ended_us;
    /* Twice to a producer and back: the first one's slot may have been over. */
    int64_t at =
        spread_turns_begin_us(c, since) + (int64_t)turn * c->settings.turn_us + 2 * pace_distance_us(c);
    at += lag_has_straggler(c) ? SPARING_US : 0;
    return at > c->now_us ? at : c->now_us;
}

/* Nodes date their transactions later than all that they have shown, be it on a branch that was abandoned. A
 * block that is no earlier gives what follows from something the greater version. Others take blocks that are
 * at most 10 s ahead of their clocks; what is later was dated by a clock that was wrong. */
static int64_t newest_pending_us(struct consensus *c)
{
    int64_t newest = 0;
    size_t place = 0;
    const struct pending_item *item;
    while ((item = pending_next(c->pending, &place)))
        if (item->tx->time_us > newest && item->tx->time_us <= c->now_us + FUTURE_US)
            newest = item->tx->time_us;
    return newest < c->now_us + AHEAD_US ? newest : c->now_us + AHEAD_US;
}

/* No two blocks of a producer have the same place, also where times go back with a branch. */
static void place_number(struct consensus *c, struct factory_place *place)
{
    uint32_t last = place->slot == c->ahead_slot  ? c->ahead_number
                    : place->slot == c->made_slot ? c->made_number
                                                  : 0;
    if (place->number <= last)
        place->number = last + 1;
    c->made_slot = place->slot;
    c->made_number = place->number;
    if (place->slot < c->ahead_slot)
        return;
    c->ahead_slot = place->slot;
    c->ahead_number = place->number;
}

/* Each validator has microseconds of its own: an object would have one version with two contents if both
 * sides of a cut made a block at the same time. Where the head is ahead of the clocks they nearly always
 * would. */
static int64_t own_moment(const struct consensus *c, int64_t earliest_us)
{
    const struct registry_validator *own =
        registry_find(c->registry, c->registry_count, c->nodes[c->self].key);
    int64_t count = (int64_t)c->registry_count;
    return own ? earliest_us + (own - c->registry + count - earliest_us % count) % count : earliest_us;
}

/* A block's time is that of the clock, unless this stands still, has run backwards, or is behind that of who
 * wrote. Its place is the slot and the microsecond of the clock in any case: after a restart there may be
 * another block on the same parent, at the same time, and it has to have a place of its own. */
static struct factory_place place_next(struct consensus *c)
{
    int64_t newest_us = newest_pending_us(c);
    struct factory_place place = {.time_us = c->now_us > c->head.time_us ? c->now_us : c->head.time_us + 1,
                                  .slot = slot_now(c),
                                  .majority = c->majority};
    place.time_us = own_moment(c, place.time_us < newest_us ? newest_us : place.time_us);
    place.number = (uint32_t)(c->now_us - roles_slot_start_us(&c->settings.roles, place.slot));
    place_number(c, &place);
    return place;
}

/* Whose turn it was, and who let it pass though transactions waited, is passed over for a while, so that it
 * costs a turn once and not in each of its slots. A block of its own brings it back. */
static void silence_note(struct consensus *c)
{
    uint64_t slot = slot_now(c);
    if (spread_is_on(c) && pace_quorum_is_live(c))
        return; /* overload is more likely, and this node would go on producing rival blocks */
    for (uint32_t i = 0; !c->alone && i < c->order_count && c->order[i] != c->self; i++) {
        uint32_t node = c->order[i];
        if (node != NO_NODE && node_is_ready(c, node) && c->yielded_slot < slot)
            c->nodes[node].silent_until_us = c->now_us + SILENT_US;
    }
}

static void block_send(struct consensus *c, struct block *block)
{
    struct message message = {.type = MESSAGE_BLOCK, .block = block};
    out_send(c, NO_NODE, &message);
}

int produce(struct consensus *c, struct err *err)
{
    if (produce_at(c) > c->now_us)
        return 0;
    silence_note(c);
    stage_take(c, c->head.hash);
    struct factory_place place = place_next(c);
    place.stages = !c->alone && stage_is_possible(c);
    place.unblocking = forward_unblocking(c);
    if (!c->alone && !place.stages && !stage_is_waived(c))
        pending_refuse_staged(c);
    struct flight *f = flight_begin(c, place.time_us);
    int rc =
        factory_build(&f->batch, c->pending, f->validator, f->view, &c->head, &place, c->secret_key, err);
    if (rc || !f->batch.block) {
        flight_abandon(c, f);
        return rc;
    }
    block_send(c, f->batch.block);
    if (f->batch.block->header.flags & BLOCK_STAGED)
        stage_own(c, f);
    else
        flight_depart_block(c, f);
    return 0;
}
