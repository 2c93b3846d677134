/*
 * Membership denials: how a node informs another that it is not a member, and when that one trusts the
 * denial. See node_peers_internal.h.
 */
#include "node/node_peers_internal.h"

#include "base/clock.h"
#include "chain/block.h"

#include <stdio.h>
#include <string.h>

#define NOT_MEMBER "it is no member of this cluster (any more)"
#define AS_OF ", as of block " /* the newest irreversible one; the first release does not tell it */
#define LONELY_END_US 3000000
#define DENIAL_LIFE_US 6000000 /* more than two attempts are apart */

/* target_lock is held. */
static struct ledger_state chain_state(struct node_peers *p)
{
    struct ledger_state state = {.final_height = 0};
    if (p->ledger)
        ledger_state(p->ledger, &state);
    return state;
}

void node_peers_word_denial(struct node_peers *p)
{
    snprintf(p->reason, sizeof(p->reason), NOT_MEMBER AS_OF "%llu",
             (unsigned long long)chain_state(p).final_height);
}

bool node_denial_holds(const struct node_standing *standing, const char *reason)
{
    unsigned long long height;
    if (strncmp(reason, NOT_MEMBER, strlen(NOT_MEMBER)) != 0)
        return false;
    if (sscanf(reason + strlen(NOT_MEMBER), AS_OF "%llu", &height) != 1)
        return standing->knows_other;
    if (height == standing->final_height)
        return standing->knows_other && standing->admitted;
    return height > standing->final_height;
}

static struct node_standing standing_towards(struct node_peers *p, const uint8_t *key)
{
    pthread_rwlock_rdlock(&p->target_lock);
    struct ledger_state state = chain_state(p);
    pthread_mutex_lock(&p->members_lock);
    const struct registry_validator *self = node_peers_find(p, p->own_key);
    struct node_standing standing = {
        .final_height = state.final_height,
        .knows_other = node_peers_find(p, key) != NULL,
        .admitted = self && self->rv && block_time_of_rv(self->rv) <= state.final_time_us,
    };
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    return standing;
}

void node_peers_on_denied(void *arg, const uint8_t key[PEER_KEY_SIZE], const char *reason)
{
    struct node_peers *p = arg;
    pthread_mutex_lock(&p->wake_lock);
    bool cloned = clone_refusals_add(&p->clones, key, reason, clock_mono_us());
    pthread_mutex_unlock(&p->wake_lock);
    if (cloned)
        node_peers_wake(p, false);
    struct node_standing standing = standing_towards(p, key);
    if (!node_denial_holds(&standing, reason))
        return;
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&p->wake_lock);
    if (!p->denied_since_us || now_us - p->denied_us > DENIAL_LIFE_US)
        p->denied_since_us = now_us;
    p->denied_us = now_us;
    pthread_mutex_unlock(&p->wake_lock);
}

enum node_denial node_peers_denial(struct node_peers *p)
{
    pthread_rwlock_rdlock(&p->target_lock);
    bool connected = p->connected_count > 0;
    pthread_rwlock_unlock(&p->target_lock);
    pthread_mutex_lock(&p->wake_lock);
    if (connected || clock_mono_us() - p->denied_us > DENIAL_LIFE_US)
        p->denied_since_us = 0;
    int64_t since_us = p->denied_since_us, last_us = p->denied_us;
    pthread_mutex_unlock(&p->wake_lock);
    return !since_us ? DENIAL_NONE : last_us - since_us < LONELY_END_US ? DENIAL_HEARD : DENIAL_LASTS;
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
