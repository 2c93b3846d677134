/*
 * Member liveness and work assignment, by rendezvous hashing over the live validators. Each node computes a
 * weight of a piece of work for every node that can do it, and the node with the highest weight gets it. So
 * nodes that see the same members agree, and when a node leaves, only its own work is reassigned.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "consensus/seats.h"
#include "ledger/returns.h"
#include "validator/registry.h"
#include "validator/upgrade.h"

#include <sodium.h>
#include <string.h>

static void members_free(struct member *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(members[i].name);
        free(members[i].kinds);
    }
    free(members);
}

const char *ledger_member_name(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < ledger->member_count; i++)
        if (ledger->members[i].name && !memcmp(ledger->members[i].key, key, TX_KEY_SIZE))
            return ledger->members[i].name;
    return "a peer";
}

void ledger_members_free(struct ledger *ledger)
{
    members_free(ledger->members, ledger->member_count);
    free(ledger->program);
    buf_free(&ledger->stuck_peers);
    buf_free(&ledger->diverged_peers);
}

static struct member *member_find(struct member *members, size_t count, const uint8_t *key)
{
    for (size_t i = 0; i < count; i++)
        if (!memcmp(members[i].key, key, TX_KEY_SIZE))
            return &members[i];
    return NULL;
}

/* The live validators, this node first. */
static size_t live_members(struct ledger *ledger, struct member *out)
{
    struct consensus_validator *validators = mem_alloc(REGISTRY_MAX * sizeof(*validators));
    size_t found = consensus_validators(ledger->core, validators, REGISTRY_MAX), count = 1;
    memcpy(out[0].key, ledger_node_public(ledger), TX_KEY_SIZE);
    for (size_t i = 0; i < found && i < REGISTRY_MAX; i++)
        if (ledger_counts_as_live(ledger, &validators[i]) &&
            memcmp(validators[i].key, out[0].key, TX_KEY_SIZE) != 0)
            memcpy(out[count++].key, validators[i].key, TX_KEY_SIZE);
    free(validators);
    return count;
}

/* Of a node that is there the process tells: it may run the first release again, which leaves what a later
 * program has said. One that was admitted and has not come yet runs nothing. */
static bool runs_first_release(struct ledger *ledger, const struct registry_validator *v, bool live)
{
    if (!live)
        return v->phase != REGISTRY_JOINING && !v->program.level;
    pthread_rwlock_rdlock(&ledger->ops_lock);
    const struct ledger_peer_ops *ops = ledger->ops;
    bool says = !ops || !ops->says_program || !memcmp(v->key, ledger_node_public(ledger), TX_KEY_SIZE) ||
                ops->says_program(ops->arg, v->key);
    pthread_rwlock_unlock(&ledger->ops_lock);
    return !says;
}

/* Of a program other than the first release. Their names came with the webhooks. */
static bool knows_controllers(const struct registry_validator *v)
{
    return !v->program.level ||
           program_serves(v->program.kinds, "admissionregistration.k8s.io", "mutatingwebhookconfigurations");
}

static void note_program(struct member *member, const struct program *program)
{
    member->kinds = mem_strdup(program->kinds);
    member->kind_count = program_kind_count(program->kinds);
}

/* Returns whether any registered node runs the first release. */
static bool read_programs(struct ledger *ledger, struct member *members, size_t count)
{
    size_t registered;
    const struct registry_validator *registry = consensus_registry(ledger->core, &registered);
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    ledger->only_member = registered < 2;
    bool any_first = false, unknown = false;
    uint32_t lowest = registered ? PROGRAM_LEVEL : 0;
    atomic_store(&ledger->level, upgrade_level(ops, snapshot, NULL));
    ops->snapshot_end(snapshot);
    for (size_t i = 0; i < registered; i++) {
        struct member *member = member_find(members, count, registry[i].key);
        bool first = runs_first_release(ledger, &registry[i], member != NULL);
        if (member == members)
            ledger_repeat_program(ledger, &registry[i]);
        if (member && !member->name)
            member->name = mem_strdup(registry[i].name);
        if (member && !first)
            note_program(member, &registry[i].program);
        any_first |= first;
        lowest = registry[i].program.lowest_level < lowest ? registry[i].program.lowest_level : lowest;
        unknown |= member != members && (first || !knows_controllers(&registry[i]));
    }
    atomic_store(&ledger->lowest_level, any_first ? 0 : lowest);
    atomic_store(&ledger->controllers_unknown, unknown);
    return any_first;
}

void ledger_members_refresh(struct ledger *ledger)
{
    struct member *members = mem_calloc(REGISTRY_MAX + 1, sizeof(*members));
    size_t count = live_members(ledger, members), most = 0;
    atomic_store(&ledger->has_first_release, read_programs(ledger, members, count));
    int64_t until_us = INT64_MAX;
    for (size_t i = 0; i < count; i++) {
        most = members[i].kind_count > most ? members[i].kind_count : most;
        members[i].busy = ledger_merging_is_busy(ledger, members[i].key, &until_us);
        ledger->any_busy |= members[i].busy;
    }
    pthread_rwlock_wrlock(&ledger->members_lock);
    struct member *old = ledger->members;
    size_t old_count = ledger->member_count;
    for (size_t i = 0; i < count; i++) {
        if (member_find(old, old_count, members[i].key))
            continue;
        atomic_store(&ledger->last_return_us, clock_mono_us());
        ledger_merging_connected(ledger, members[i].key);
    }
    ledger->members = members;
    ledger->kinds_most = most;
    atomic_store(&ledger->member_count, count);
    pthread_rwlock_unlock(&ledger->members_lock);
    members_free(old, old_count);
    ledger_reach_refresh(ledger);
    read_barriers_follow_voters(ledger);
}

int64_t ledger_members_check_busy(struct ledger *ledger)
{
    int64_t until_us = INT64_MAX;
    bool changed = false;
    for (size_t i = 0; i < ledger->member_count; i++)
        changed |=
            ledger_merging_is_busy(ledger, ledger->members[i].key, &until_us) != ledger->members[i].busy;
    ledger->any_busy = until_us != INT64_MAX;
    if (changed) {
        ledger_members_refresh(ledger);
        ledger_emit(ledger, LEDGER_EVENT_MEMBERS);
    }
    return until_us;
}

int64_t ledger_last_return_us(const struct ledger *ledger)
{
    return atomic_load(&ledger->last_return_us);
}

/* While all members are reachable, rewinds and rebased transactions come from short forks. */
static bool any_unreachable(const struct ledger *ledger)
{
    return ledger->reach.reachable < ledger->reach.members;
}

void ledger_note_signers(struct ledger *ledger, const struct block *block)
{
    bool returns = false;
    for (uint32_t i = 0; i < block->header.tx_count; i++) {
        const struct tx *tx = block->txs[i];
        if (!memcmp(tx->node_key, ledger_node_public(ledger), TX_KEY_SIZE))
            continue;
        bool relayed = !member_find(ledger->members, ledger->member_count, tx->node_key);
        if (relayed)
            ledger_merging_relayed(ledger, block, tx);
        returns |= relayed || (any_unreachable(ledger) && !sodium_is_zero(tx->original, TX_ID_SIZE));
    }
    if (returns)
        atomic_store(&ledger->last_return_us, clock_mono_us());
}

void ledger_note_rewind(struct ledger *ledger)
{
    if (any_unreachable(ledger))
        atomic_store(&ledger->last_return_us, clock_mono_us());
}

/* SipHash with half of a node's key as its key: the same on every node. */
static uint64_t weigh(const struct member *member, const void *work, size_t len)
{
    uint8_t hash[crypto_shorthash_BYTES];
    uint64_t weight = 0;
    crypto_shorthash(hash, work, len, member->key);
    for (size_t i = 0; i < sizeof(hash); i++)
        weight = weight << 8 | hash[i];
    return weight;
}

/* With the lock held. */
static bool can_do(const struct ledger *ledger, const struct member *member, const struct ledger_kind *kind)
{
    return kind ? program_serves(member->kinds ? member->kinds : "", kind->group, kind->resource)
                : member->kind_count == ledger->kinds_most;
}

bool ledger_owns(struct ledger *ledger, const struct ledger_kind *kind, const void *work, size_t len)
{
    if (atomic_load_explicit(&ledger->member_count, memory_order_relaxed) <= 1)
        return true;
    const uint8_t *self = ledger_node_public(ledger);
    const struct member *heaviest = NULL;
    uint64_t most = 0;
    pthread_rwlock_rdlock(&ledger->members_lock);
    for (size_t i = 0; i < ledger->member_count; i++) {
        if (ledger->members[i].busy || !can_do(ledger, &ledger->members[i], kind))
            continue;
        uint64_t weight = weigh(&ledger->members[i], work, len);
        if (!heaviest || weight > most) {
            heaviest = &ledger->members[i];
            most = weight;
        }
    }
    bool owns = heaviest && !memcmp(heaviest->key, self, TX_KEY_SIZE);
    pthread_rwlock_unlock(&ledger->members_lock);
    return owns;
}

bool ledger_node_lacks(struct ledger *ledger, const char *node, const struct ledger_kind *kind)
{
    bool lacks = false;
    pthread_rwlock_rdlock(&ledger->members_lock);
    for (size_t i = 0; i < ledger->member_count; i++) {
        const struct member *member = &ledger->members[i];
        lacks |= member->name && !strcmp(member->name, node) && !can_do(ledger, member, kind);
    }
    pthread_rwlock_unlock(&ledger->members_lock);
    return lacks;
}

bool ledger_controllers_known(const struct ledger *ledger)
{
    return !atomic_load(&ledger->controllers_unknown);
}

bool ledger_overlooks(struct ledger *ledger, const struct ledger_kind *kind)
{
    return atomic_load_explicit(&ledger->has_first_release, memory_order_relaxed) &&
           (!kind || !program_serves("", kind->group, kind->resource));
}

struct listing {
    struct ledger_validator *out;
    size_t max, count;
};

static void list_validators(struct ledger *ledger, void *arg)
{
    struct listing *listing = arg;
    struct consensus_validator *found = mem_alloc(REGISTRY_MAX * sizeof(*found));
    const uint8_t *self = ledger_node_public(ledger);
    size_t count = consensus_validators(ledger->core, found, REGISTRY_MAX);
    for (size_t i = 0; i < count && i < listing->max && i < REGISTRY_MAX; i++) {
        struct ledger_validator *v = &listing->out[i];
        *v = (struct ledger_validator){.self = !memcmp(found[i].key, self, TX_KEY_SIZE),
                                       .acting = found[i].acting,
                                       .live = ledger_counts_as_live(ledger, &found[i]),
                                       .metered = found[i].metered,
                                       .producer = found[i].producer,
                                       .equivocated = found[i].equivocated,
                                       .head_height = found[i].head_height};
        v->given_up = v->self ? ledger->stuck_said : ledger_peer_is_stuck(ledger, found[i].key);
        memcpy(v->key, found[i].key, TX_KEY_SIZE);
        if (found[i].name)
            strncpy(v->name, found[i].name, sizeof(v->name) - 1);
    }
    listing->count = count;
    free(found);
}

size_t ledger_validators(struct ledger *ledger, struct ledger_validator *out, size_t max)
{
    struct listing listing = {out, max, 0};
    ledger_call(ledger, list_validators, &listing);
    return listing.count;
}
