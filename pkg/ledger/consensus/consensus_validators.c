/* Known nodes, the registry at the head, and the sets of validators at the blocks of the tree. */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "chain/wire.h"
#include "validator/upgrade.h"

#include <assert.h>
#include <string.h>

/* ---- nodes ---- */

/* The slot of nodes_by_key that has the key, or the free one where it belongs. */
static size_t slot_of(const struct consensus *c, const uint8_t key[TX_KEY_SIZE])
{
    const size_t slots = sizeof(c->nodes_by_key) / sizeof(*c->nodes_by_key);
    size_t slot = wire_load_u32(key) % slots;
    while (c->nodes_by_key[slot] && memcmp(c->nodes[c->nodes_by_key[slot] - 1].key, key, TX_KEY_SIZE) != 0)
        slot = (slot + 1) % slots;
    return slot;
}

uint32_t node_find(const struct consensus *c, const uint8_t key[TX_KEY_SIZE])
{
    uint32_t entry = c->nodes_by_key[slot_of(c, key)];
    return entry ? entry - 1 : NO_NODE;
}

uint32_t node_ensure(struct consensus *c, const uint8_t key[TX_KEY_SIZE])
{
    uint32_t node = node_find(c, key);
    if (node != NO_NODE || c->node_count == NODES_MAX)
        return node;
    c->nodes = mem_reallocarray(c->nodes, c->node_count + 1, sizeof(*c->nodes));
    node = c->node_count++;
    memset(&c->nodes[node], 0, sizeof(c->nodes[node]));
    memcpy(c->nodes[node].key, key, TX_KEY_SIZE);
    c->nodes[node].traits.since_us = c->now_us;
    c->nodes_by_key[slot_of(c, key)] = (uint16_t)(node + 1);
    return node;
}

bool node_is_metered(const struct consensus *c, uint32_t node)
{
    if (!c->nodes[node].indirect)
        return c->nodes[node].metered;
    for (uint32_t i = 0; i < c->direct_count; i++)
        if (!c->nodes[c->direct[i]].metered)
            return false;
    return true;
}

bool node_is_registered(const struct consensus *c, uint32_t node)
{
    return node != NO_NODE && c->nodes[node].registered;
}

bool node_votes(const struct consensus *c, uint32_t node)
{
    return membership_has(&c->sets[c->head_set]->acting, node);
}

bool node_is_live(const struct consensus *c, uint32_t node)
{
    return node == c->self || c->nodes[node].up;
}

bool node_is_ready(const struct consensus *c, uint32_t node)
{
    if (node_is_distant(c, node))
        return false;
    if (node == c->self)
        return !sync_is_behind(c, READY_BLOCKS);
    return c->nodes[node].up && !c->nodes[node].traits.stuck && c->nodes[node].silent_until_us <= c->now_us &&
           (c->nodes[node].indirect || c->nodes[node].have_height + READY_BLOCKS >= c->head.height);
}

/* ---- sets ---- */

static struct member_set *set_new(const struct member *members, size_t count)
{
    struct member_set *set = mem_zalloc(sizeof(*set) + count * sizeof(*members));
    set->count = count;
    if (count)
        memcpy(set->members, members, count * sizeof(*members));
    for (size_t i = 0; i < count; i++) {
        if (!registry_acts(members[i].phase) || !registry_is_seated(members[i].seat))
            continue;
        set->acting.members[members[i].place / 8] |= (uint8_t)(1 << members[i].place % 8);
        set->acting.count++;
    }
    return set;
}

static bool same_members(const struct member_set *set, const struct member *members, size_t count)
{
    if (set->count != count)
        return false;
    for (size_t i = 0; i < count; i++)
        if (set->members[i].place != members[i].place || set->members[i].phase != members[i].phase ||
            set->members[i].seat != members[i].seat || strcmp(set->members[i].name, members[i].name) != 0 ||
            memcmp(set->members[i].bls_key, members[i].bls_key, BLS_KEY_SIZE) != 0)
            return false;
    return true;
}

static int compare_members(const void *a, const void *b)
{
    const struct member *left = a, *right = b;
    return (left->place > right->place) - (left->place < right->place);
}

/* Sets come and go rarely, and often come back, so each is kept once. */
uint32_t set_add(struct consensus *c, const struct member *members, size_t count, uint32_t standby)
{
    mem_auto struct member *sorted = mem_dup(members, count * sizeof(*members));
    qsort(sorted, count, sizeof(*sorted), compare_members);
    for (uint32_t i = c->set_count; i-- > 0;)
        if (c->sets[i]->standby == standby && same_members(c->sets[i], sorted, count))
            return i;
    if (c->set_count == SETS_MAX)
        return c->head_set;
    c->sets = mem_reallocarray(c->sets, c->set_count + 1, sizeof(struct member_set *));
    c->sets[c->set_count] = set_new(sorted, count);
    c->sets[c->set_count]->standby = standby;
    return c->set_count++;
}

const struct member *set_find(const struct consensus *c, uint32_t set, uint32_t node)
{
    for (size_t i = 0; i < c->sets[set]->count; i++)
        if (c->sets[set]->members[i].place == node)
            return &c->sets[set]->members[i];
    return NULL;
}

uint32_t set_sole(const struct consensus *c, uint32_t set)
{
    const struct member_set *s = c->sets[set];
    return s->count == 1 && !s->standby && s->members[0].phase == REGISTRY_ACTING ? s->members[0].place
                                                                                  : NO_NODE;
}

/* A set that is being built. */
struct draft {
    struct member *members;
    size_t count;
    uint32_t standby;
};

static void draft_add(struct draft *draft, const struct registry_validator *v, uint32_t place)
{
    if (v->phase == REGISTRY_ACTING && v->seat == SEAT_STANDBY) {
        draft->standby++;
    } else if (place != NO_NODE && draft->count < REGISTRY_MAX) {
        draft->members = mem_reallocarray(draft->members, draft->count + 1, sizeof(*draft->members));
        struct member *member = &draft->members[draft->count++];
        *member = (struct member){.place = place, .phase = v->phase, .seat = v->seat};
        memcpy(member->name, v->name, sizeof(member->name));
        if (v->has_bls)
            memcpy(member->bls_key, v->bls.key, BLS_KEY_SIZE);
    }
}

static bool draft_remove(struct draft *draft, const char *name)
{
    for (size_t i = 0; i < draft->count; i++)
        if (!strcmp(draft->members[i].name, name)) {
            draft->members[i] = draft->members[--draft->count];
            return true;
        }
    return false;
}

static void output_apply(struct consensus *c, struct draft *draft, const struct tx_output *output)
{
    struct registry_validator v;
    if (output->op == TX_OUTPUT_DELETE) {
        draft_remove(draft, output->key.name);
    } else if (!registry_parse(&v, output->key.name, output->content, output->content_len, NULL)) {
        if (!draft_remove(draft, v.name) && v.phase != REGISTRY_JOINING && draft->standby)
            draft->standby--; /* neither listed nor new, so it was counted */
        draft_add(draft, &v, node_ensure(c, v.key));
    }
}

static bool block_changes(const struct block *block, bool (*matches)(const struct resource_key *key))
{
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        for (size_t k = 0; k < block->txs[i]->output_count; k++)
            if (matches(&block->txs[i]->outputs[k].key))
                return true;
    return false;
}

bool block_changes_members(const struct block *block)
{
    return block_changes(block, registry_is_key) || block_changes(block, committee_is_key);
}

bool block_changes_registry(const struct block *block)
{
    return block_changes(block, registry_is_ruled) || block_changes(block, committee_is_key);
}

uint32_t set_after(struct consensus *c, uint32_t before, const struct block *block)
{
    if (!block_changes(block, registry_is_key))
        return before;
    const struct member_set *s = c->sets[before];
    struct draft draft = {mem_dup(s->members, s->count * sizeof(*s->members)), s->count, s->standby};
    draft_remove(&draft, ""); /* a chain's first validator has no name until it registers itself */
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        for (size_t k = 0; k < block->txs[i]->output_count; k++)
            if (registry_is_key(&block->txs[i]->outputs[k].key))
                output_apply(c, &draft, &block->txs[i]->outputs[k]);
    uint32_t after = draft.count ? set_add(c, draft.members, draft.count, draft.standby) : before;
    free(draft.members);
    return after;
}

/* ---- the head ---- */

/* Of several changes that wait for a certificate, the most urgent one gets it. 0: this is none. */
static int urgency(const struct registry_validator *v)
{
    if (v->phase == REGISTRY_LOST)
        return 3;
    return registry_changes_voters(v) ? 2 : v->phase != REGISTRY_ACTING;
}

static uint32_t head_add(struct consensus *c, struct draft *draft, const struct registry_validator *v)
{
    uint32_t place = node_ensure(c, v->key);
    draft_add(draft, v, place);
    if (place != NO_NODE) {
        c->nodes[place].registered = true;
        c->nodes[place].standby = v->seat == SEAT_STANDBY;
        c->nodes[place].introduced_by = 0;
        if (v->has_bls && registry_votes(v))
            memcpy(c->nodes[place].bls_key, v->bls.key, BLS_KEY_SIZE);
    }
    return place;
}

/* Derives from the registry what steps look up, so that they need not go through it. */
static void head_index(struct consensus *c)
{
    struct draft draft = {0};
    for (uint32_t i = 0; i < c->node_count; i++)
        c->nodes[i].registered = c->nodes[i].standby = false;
    c->places = mem_reallocarray(c->places, c->registry_count + 1, sizeof(*c->places));
    c->change = NULL;
    for (size_t i = 0; i < c->registry_count; i++) {
        c->places[i] = head_add(c, &draft, &c->registry[i]);
        if (urgency(&c->registry[i]) > (c->change ? urgency(c->change) : 0))
            c->change = &c->registry[i];
    }
    if (!draft.count) {
        struct registry_validator first = {.phase = REGISTRY_ACTING};
        memcpy(first.key, c->genesis.producer, TX_KEY_SIZE);
        head_add(c, &draft, &first);
    }
    c->head_set = set_add(c, draft.members, draft.count, draft.standby);
    free(draft.members);
}

void seed_reload(struct consensus *c)
{
    struct state_snapshot *snapshot = c->ops->snapshot_begin(c->store);
    c->has_seed = registry_load_seed(&c->seed, c->chain.id, c->ops, snapshot);
    c->ops->snapshot_end(snapshot);
}

static void level_reload(struct consensus *c)
{
    struct state_object object;
    struct state_snapshot *snapshot = c->ops->snapshot_begin(c->store);
    bool is_set = !c->ops->get(snapshot, &upgrade_key, &object, NULL);
    c->fine_since_us = is_set ? upgrade_staged_since_us(&object) : INT64_MAX;
    c->level = is_set ? upgrade_level_of(&object) : 0;
    c->ops->snapshot_end(snapshot);
}

void level_follow(struct consensus *c, const struct block *block)
{
    if (c->level < PROGRAM_LEVEL && block_changes(block, upgrade_is_key))
        level_reload(c);
}

void registry_reload(struct consensus *c)
{
    struct state_snapshot *snapshot = c->ops->snapshot_begin(c->store);
    uint32_t before = c->head_set;
    free(c->registry);
    c->registry_count = registry_load(&c->registry, c->ops, snapshot);
    c->chain.registry = c->registry;
    c->chain.registry_count = c->registry_count;
    head_index(c);
    seating_reload(c, snapshot);
    c->ops->snapshot_end(snapshot);
    seed_reload(c);
    level_reload(c);
    /* A standby validator may still be joining or leaving, and needs a certificate of the new voters. */
    if (c->seating.in_use && c->sets[c->head_set]->acting.count != c->sets[before]->acting.count)
        buf_clear(&c->certificate);
    c->alone = set_sole(c, c->head_set) == c->self;
    c->order_valid = false;
}
