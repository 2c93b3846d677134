/*
 * Keeps the committee as committee_plan.h wants it. Each voter writes a ballot for the next change that it
 * plans. Once more than half agree, the producer begins that change, and consensus_changes.c completes it.
 * See consensus_internal.h.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "chain/wire.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "consensus/committee_plan.h"
#include "consensus/seats.h"

#include <string.h>

#define ZONE_LABEL "topology.kubernetes.io/zone"
#define SECOND_US INT64_C(1000000)
#define GATHER_US 50000              /* ballots and lost peers come in bursts */
#define HEAD_WAIT_US (5 * SECOND_US) /* for a server to show that it has caught up */

/* ---- when to plan ---- */

static void plan_at(struct consensus *c, int64_t at_us)
{
    struct seating *s = &c->seating;
    if (s->in_use && s->settings.size && node_votes(c, c->self) && (!s->due_us || at_us < s->due_us))
        s->due_us = at_us;
}

void seating_reload(struct consensus *c, struct state_snapshot *snapshot)
{
    struct seating *s = &c->seating;
    s->settings = committee_load(c->ops, snapshot);
    if (c->chain.byzantine) /* whoever submits a later seed can choose among many */
        memcpy(s->settings.seed, c->chain.id, VDF_SEED_SIZE);
    s->in_use = committee_is_in_use(&s->settings, c->registry, c->registry_count);
    s->due_us = 0;
    plan_at(c, c->now_us + GATHER_US);
}

void seating_note_block(struct consensus *c, const struct block *block)
{
    for (uint32_t i = 0; c->seating.in_use && i < block->header.tx_count; i++)
        for (size_t k = 0; k < block->txs[i]->output_count; k++) {
            const struct resource_key *key = &block->txs[i]->outputs[k].key;
            if (ballot_is_key(key))
                plan_at(c, c->now_us + GATHER_US);
            else if (!*key->group && !strcmp(key->resource, "nodes"))
                plan_at(c, c->now_us + SECOND_US);
        }
}

void seating_note_peer(struct consensus *c, uint32_t node)
{
    c->nodes[node].traits.since_us = c->now_us;
    c->nodes[node].traits.first_asked_us = c->nodes[node].traits.asked_us = 0;
    plan_at(c, c->now_us + GATHER_US);
}

void consensus_set_stuck(struct consensus *c, const uint8_t key[TX_KEY_SIZE], bool stuck)
{
    uint32_t node = node_find(c, key);
    if (node == NO_NODE)
        return;
    c->nodes[node].traits.stuck = stuck;
    c->nodes[node].caught_up = false;
    seating_note_peer(c, node);
}

bool consensus_has_committee(const struct consensus *c)
{
    return c->seating.in_use;
}

const struct registry_validator *consensus_registry(const struct consensus *c, size_t *count)
{
    *count = c->registry_count;
    return c->registry;
}

/* ---- the plan ---- */

static void read_labels(const struct consensus *c, struct state_snapshot *snapshot, const char *name,
                        struct traits *traits)
{
    struct state_object object;
    uint64_t rv =
        c->ops->get(snapshot, &(struct resource_key){"", "nodes", "", name}, &object, NULL) ? 0 : object.rv;
    if (rv == traits->node_rv)
        return;
    json_auto_t *node = rv ? json_parse_stored(object.content, object.content_len, NULL) : NULL;
    const char *zone = json_str_or_empty(node, "metadata", "labels", ZONE_LABEL);
    uint8_t hash[HASH_SIZE];
    hash_content(hash, zone, strlen(zone));
    traits->node_rv = rv;
    traits->zone = *zone ? wire_load_u64(hash) : 0;
    traits->metered = metered_node(node);
}

/* Also arranges to plan again when the result would change with time alone. */
static struct candidate candidate_of(struct consensus *c, struct state_snapshot *snapshot, size_t index)
{
    struct registry_validator *v = &c->registry[index];
    uint32_t place = c->places[index];
    struct node *n = &c->nodes[place];
    if (!c->chain.byzantine) /* any server can write any label */
        read_labels(c, snapshot, v->name, &n->traits);
    int64_t settled_us = n->traits.since_us + c->seating.settings.absent_s * SECOND_US;
    if (settled_us > c->now_us)
        plan_at(c, settled_us + GATHER_US);
    return (struct candidate){.name = v->name,
                              .zone = n->traits.zone,
                              .metered = n->traits.metered,
                              .votes = registry_votes(v),
                              .reachable = node_is_live(c, place) && !n->traits.stuck && !n->equivocated,
                              .recent = settled_us > c->now_us,
                              .arg = v};
}

static bool has_caught_up(const struct node *n)
{
    return n->caught_up || (n->traits.asked_us && n->have_known && n->have_height >= n->traits.asked_height);
}

/* A direct peer reports its head unasked. Returns whether the answer is still worth waiting for. */
static bool ask_for_head(struct consensus *c, uint32_t place)
{
    struct traits *traits = &c->nodes[place].traits;
    if (llabs(c->now_us - traits->asked_us) >= HEAD_WAIT_US) {
        traits->asked_us = c->now_us;
        traits->asked_height = c->final_height;
        traits->first_asked_us = traits->first_asked_us ?: c->now_us;
        if (c->nodes[place].indirect)
            sync_status(c, place);
    }
    bool waits = traits->asked_us == traits->first_asked_us;
    plan_at(c, c->now_us + (waits ? c->settings.round_us : HEAD_WAIT_US));
    return waits;
}

/* Whose seat should change next; NULL: nobody's. */
static const struct registry_validator *plan(struct consensus *c, struct state_snapshot *snapshot)
{
    mem_auto struct candidate *candidates = mem_calloc(c->registry_count, sizeof(*candidates));
    size_t count = 0;
    for (size_t i = 0; i < c->registry_count; i++)
        if (c->registry[i].phase == REGISTRY_ACTING && c->places[i] != NO_NODE)
            candidates[count++] = candidate_of(c, snapshot, i);
    const struct candidate *next;
    while ((next = committee_plan(candidates, count, &c->seating.settings, c->chain.byzantine))) {
        const struct registry_validator *subject = next->arg;
        uint32_t place = c->places[subject - c->registry];
        if (next->votes || has_caught_up(&c->nodes[place]))
            return subject;
        if (ask_for_head(c, place))
            break;
        candidates[next - candidates].reachable = false; /* it could not vote yet */
    }
    return NULL;
}

/* ---- acting on it ---- */

/* A transaction may be rejected, and the next slot has another producer. */
static void plan_in_next_slot(struct consensus *c)
{
    plan_at(c, roles_slot_start_us(&c->settings.roles, roles_slot(&c->settings.roles, c->now_us) + 1));
}

static bool is_carried(const struct consensus *c, struct state_snapshot *snapshot,
                       const struct motion *motion)
{
    const struct member_set *set = c->sets[c->head_set];
    size_t ballots = 0;
    for (size_t i = 0; i < set->count; i++) {
        const struct resource_key key = ballot_key(set->members[i].name);
        struct state_object ballot;
        ballots += node_votes(c, set->members[i].place) && !c->ops->get(snapshot, &key, &ballot, NULL) &&
                   ballot_supports(&ballot, motion);
    }
    return ballots >= ballots_needed(set->acting.count);
}

static void cast_ballot(struct consensus *c, struct state_snapshot *snapshot, const struct motion *motion)
{
    const struct resource_key key = ballot_key(set_find(c, c->head_set, c->self)->name);
    struct state_object ballot;
    bool exists = !c->ops->get(snapshot, &key, &ballot, NULL);
    if (exists && ballot_supports(&ballot, motion))
        return;
    own_submit(c, ballot_tx(key.name, motion, exists ? ballot.tx_id : NULL), c->seating.tx_id);
    plan_in_next_slot(c);
}

static void begin_change(struct consensus *c, const struct registry_validator *before)
{
    plan_in_next_slot(c);
    if (producer_of(c, roles_slot(&c->settings.roles, c->now_us)) != c->self)
        return;
    struct registry_validator after = *before;
    after.seat = before->seat == SEAT_VOTER ? SEAT_DEMOTING : SEAT_PROMOTING;
    own_submit(c, registry_put_tx(&after, before), c->seating.tx_id);
}

int64_t seating_wake(const struct consensus *c)
{
    return c->seating.due_us && !c->flight ? c->seating.due_us : INT64_MAX;
}

void seating_act(struct consensus *c)
{
    if (c->now_us < seating_wake(c))
        return;
    c->seating.due_us = 0;
    if (c->change && registry_changes_voters(c->change))
        return;
    if (c->switching || pending_find(c->pending, c->seating.tx_id)) {
        plan_in_next_slot(c);
        return;
    }
    struct state_snapshot *snapshot = c->ops->snapshot_begin(c->store);
    const struct registry_validator *subject = plan(c, snapshot);
    if (subject) {
        const struct motion motion = committee_motion(c->registry, c->registry_count, subject);
        if (is_carried(c, snapshot, &motion))
            begin_change(c, subject);
        else
            cast_ballot(c, snapshot, &motion);
    }
    c->ops->snapshot_end(snapshot);
}
