/*
 * Refusals between servers that disagree on the members: what this node says to a stranger, and what it
 * concludes from being refused (denial_plan.h). See node_peers_internal.h.
 */
#include "node/node_peers_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/block.h"
#include "context/partition_record.h"
#include "ledger/catch_up.h"
#include "ledger/readiness.h"
#include "node/denial_plan.h"

#include <stdio.h>
#include <string.h>

#define CATCHING_UP "this node is catching up, and may not know all members yet"
#define OBJECTION "its data is from before the admission of " /* and the name of the sender */
#define MUTUAL_REMOVAL                                                                                       \
    "A former member has removed this server, and goes on as another cluster, as after `node remove "        \
    "--force` on both sides of a partition. Their changes are never merged. Stop the servers of one of the " \
    "two, move their data directories away, and join them to the other."
#define LASTING_US 3000000
#define DENIAL_LIFE_US 6000000 /* more than two attempts are apart */
#define DATED_REMOVALS_LEVEL 9

/* target_lock is held. */
static struct ledger_state chain_state(struct node_peers *p)
{
    struct ledger_state state = {.final_height = 0};
    if (p->ledger)
        ledger_state(p->ledger, &state);
    return state;
}

/* ---- refusing ---- */

void node_peers_date_removals(struct node_peers *p, const struct registry_validator *members, size_t count)
{
    struct blockstore_head head;
    bool removed = false;
    for (size_t i = 0; i < p->member_count; i++)
        removed |= !registry_find(members, count, p->members[i].key);
    if (removed)
        p->options.record->removal_us = blockstore_head(ledger_store(p->ledger), &head, NULL)
                                            ? ledger_clock_us(p->ledger)
                                            : head.header.time_us;
}

void node_peers_word_denial(struct node_peers *p)
{
    const struct ledger_state state = chain_state(p);
    pthread_mutex_lock(&p->members_lock);
    if (state.needs_snapshot || state.behind > state.head_height + LEDGER_CLOSE_BLOCKS)
        snprintf(p->reason, sizeof(p->reason), CATCHING_UP);
    else
        node_denial_format(p->reason, sizeof(p->reason), state.final_height, p->options.record->removal_us);
    pthread_mutex_unlock(&p->members_lock);
}

void node_peers_load_avoided(struct node_peers *p)
{
    struct partition_record record;
    partition_record_load(&record, p->options.data_dir);
    json_decref(p->avoided);
    p->avoided = json_incref(record.avoided);
    partition_record_free(&record);
}

/* The record loses the name when this node is in the majority again. */
bool node_peers_avoids(struct node_peers *p, const char *name)
{
    if (json_object_get(p->avoided, name))
        node_peers_load_avoided(p);
    return json_object_get(p->avoided, name);
}

/* ---- being refused ---- */

/* Returns whether it has lasted. */
static bool streak_add(struct node_peers *p, struct refusal_streak *streak)
{
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&p->wake_lock);
    if (!streak->since_us || now_us - streak->last_us > DENIAL_LIFE_US)
        streak->since_us = now_us;
    streak->last_us = now_us;
    bool lasts = now_us - streak->since_us >= LASTING_US;
    pthread_mutex_unlock(&p->wake_lock);
    return lasts;
}

/* Refusals count only while no peer accepts this node. */
static enum node_denial streak_state(struct node_peers *p, struct refusal_streak *streak)
{
    pthread_rwlock_rdlock(&p->target_lock);
    bool connected = p->connected_count > 0;
    pthread_rwlock_unlock(&p->target_lock);
    pthread_mutex_lock(&p->wake_lock);
    if (connected || clock_mono_us() - streak->last_us > DENIAL_LIFE_US)
        streak->since_us = 0;
    const struct refusal_streak now = *streak;
    pthread_mutex_unlock(&p->wake_lock);
    return !now.since_us                             ? DENIAL_NONE
           : now.last_us - now.since_us < LASTING_US ? DENIAL_HEARD
                                                     : DENIAL_LASTS;
}

/* *name: of the other node, the caller's; NULL for a stranger. */
static struct node_standing standing_towards(struct node_peers *p, const uint8_t *key, char **name)
{
    pthread_rwlock_rdlock(&p->target_lock);
    struct ledger_state state = chain_state(p);
    pthread_mutex_lock(&p->members_lock);
    const struct registry_validator *self = node_peers_find(p, p->own_key), *other = node_peers_find(p, key);
    struct node_standing standing = {
        .final_height = state.final_height,
        .knows_other = other != NULL,
        .admitted =
            self && self->rv && (registry_votes(self) || block_time_of_rv(self->rv) <= state.final_time_us),
        .final_us = state.final_time_us,
        .other_dates_removals = other && p->level >= DATED_REMOVALS_LEVEL,
    };
    *name = other ? mem_strdup(other->name) : NULL;
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    return standing;
}

static void note_divergence(struct node_peers *p, const char *description)
{
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        ledger_note_divergence(p->ledger, description);
    pthread_rwlock_unlock(&p->target_lock);
}

static void note_outdated(struct node_peers *p, const char *outdated, const char *current)
{
    mem_auto char *description = mem_printf(
        "The data of %s is from before %s joined, as after a start from an old disk image. Unless a server "
        "that it "
        "knows can bring it up to date, stop it, move its data directory away, and start it with --join, a "
        "new token "
        "and --replace %s. To continue with the old data instead, stop the other servers and restart %s.",
        outdated, current, outdated, outdated);
    note_divergence(p, description);
}

static void hear_objection(struct node_peers *p, const char *sender)
{
    if (streak_add(p, &p->objections))
        note_outdated(p, p->options.record->name, sender);
    node_peers_wake(p, false);
}

const char *node_peers_on_denied(void *arg, const uint8_t key[PEER_KEY_SIZE], const char *reason)
{
    struct node_peers *p = arg;
    pthread_mutex_lock(&p->wake_lock);
    bool cloned = clone_refusals_add(&p->clones, key, reason, clock_mono_us());
    pthread_mutex_unlock(&p->wake_lock);
    if (cloned)
        node_peers_wake(p, false);
    mem_auto char *name = NULL;
    const struct node_standing standing = standing_towards(p, key, &name);
    enum denial_verdict verdict = node_denial_judge(&standing, reason);
    if (!standing.knows_other && !strncmp(reason, OBJECTION, strlen(OBJECTION)))
        hear_objection(p, reason + strlen(OBJECTION));
    if (verdict == DENIAL_SHOWS_REMOVAL)
        streak_add(p, &p->removals);
    if (verdict == DENIAL_IS_OF_OTHER_CLUSTER && streak_add(p, &p->outdated_refusals))
        note_divergence(p, MUTUAL_REMOVAL);
    if (verdict != DENIAL_IS_OUTDATED)
        return NULL;
    if (streak_add(p, &p->outdated_refusals))
        note_outdated(p, name, p->options.record->name);
    snprintf(p->reason, sizeof(p->reason), OBJECTION "%.63s", p->options.record->name);
    return p->reason;
}

void node_peers_on_other_chain(void *arg, const char *name)
{
    mem_auto char *description = mem_printf("%s has this cluster's CA, but another history, as after a "
                                            "restore or a reset while it was still running. "
                                            "Their changes are never merged. Stop the servers of one of the "
                                            "two, move their data directories away, and "
                                            "join them to the other.",
                                            name);
    note_divergence(arg, description);
}

enum node_denial node_peers_denial(struct node_peers *p)
{
    return streak_state(p, &p->removals);
}

/* It stays so when the objections cease, which a partition would cause too. */
void node_peers_follow_objections(struct node_peers *p)
{
    bool lasts = streak_state(p, &p->objections) == DENIAL_LASTS;
    pthread_rwlock_rdlock(&p->target_lock);
    bool outdated = !p->connected_count && (p->outdated || lasts);
    if (p->ledger && outdated != p->outdated) {
        mem_auto char *description = outdated ? ledger_divergence(p->ledger) : NULL;
        if (description)
            log_error("node", "%s", description);
        ledger_set_outdated(p->ledger, outdated);
        p->outdated = outdated;
    }
    pthread_rwlock_unlock(&p->target_lock);
}

enum clone_verdict node_peers_clone_verdict(struct node_peers *p)
{
    const uint8_t *lowest = NULL;
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->wake_lock);
    for (const struct connected *peer = p->connected; peer < p->connected + p->connected_count; peer++) {
        clone_refusals_remove(&p->clones, peer->key);
        if (!lowest || memcmp(peer->key, lowest, TX_KEY_SIZE) < 0)
            lowest = peer->key;
    }
    enum clone_verdict verdict = clone_judge(&p->clones, p->connected_count, lowest, clock_mono_us());
    pthread_mutex_unlock(&p->wake_lock);
    pthread_rwlock_unlock(&p->target_lock);
    return verdict;
}
