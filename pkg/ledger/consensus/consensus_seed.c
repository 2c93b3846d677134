/*
 * The seeds of epochs. In an epoch in which the chain is used and a seed is due, the first validators in the
 * order of its first slot evaluate the verifiable delay function (VDF) on the previous seed and submit the
 * result to the chain. One result is enough, and the first to be included counts. See consensus_internal.h.
 */
#include "consensus/consensus_internal.h"

#include <string.h>

#define EVALUATORS 3
#define SEED_BLOCKS 1024
#define SEED_AGE_US INT64_C(3600000000)

static bool is_evaluator(const struct consensus *c, uint64_t epoch)
{
    uint32_t order[REGISTRY_MAX], places[REGISTRY_MAX], n = 0;
    if (!node_votes(c, c->self))
        return false;
    for (size_t i = 0; i < c->registry_count; i++)
        if (node_votes(c, c->places[i]) && c->registry[i].phase == REGISTRY_ACTING)
            places[n++] = c->places[i];
    roles_order(order, n, c->seed.seed, epoch * c->settings.roles.epoch_slots);
    for (uint32_t i = 0; i < n && i < EVALUATORS; i++)
        if (places[order[i]] == c->self)
            return true;
    return false;
}

/* A seed costs more CPU time than hundreds of blocks, so a quiet chain keeps one for longer. The order still
 * changes with each slot, but is known further ahead, which only a Byzantine validator could exploit. */
static bool is_due(const struct consensus *c, uint64_t epoch)
{
    const struct roles_settings *roles = &c->settings.roles;
    if (epoch <= c->seed.epoch)
        return false;
    return !c->has_seed || c->chain.byzantine || c->head.height >= c->seen_height + SEED_BLOCKS ||
           c->now_us - roles_slot_start_us(roles, c->seed.epoch * roles->epoch_slots) >= SEED_AGE_US;
}

void seed_ask(struct consensus *c)
{
    const struct roles_settings *roles = &c->settings.roles;
    uint64_t slot = roles_slot(roles, c->now_us), epoch = roles_epoch(roles, slot);
    int64_t begin = roles_slot_start_us(roles, epoch * roles->epoch_slots);
    if (c->seen_epoch != c->seed.epoch) {
        c->seen_epoch = c->seed.epoch;
        c->seen_height = c->head.height;
    }
    if (c->alone || c->registry_count < 2 || !is_due(c, epoch) || epoch <= c->evaluating ||
        c->used_us < begin || c->switching || pace_is_stalled(c) || !is_evaluator(c, epoch))
        return;
    c->evaluating = epoch;
    registry_seed_challenge(c->evaluate.seed, c->chain.id, epoch, c->seed.seed);
    c->evaluate.difficulty = REGISTRY_SEED_DIFFICULTY;
    c->out->evaluate = &c->evaluate;
}

/* Another's result may have been included meanwhile, or the chain exchanged; then this one does not hold. */
void seed_evaluated(struct consensus *c, const uint8_t *proof)
{
    uint8_t challenge[VDF_SEED_SIZE];
    registry_seed_challenge(challenge, c->chain.id, c->evaluating, c->seed.seed);
    if (c->evaluating <= c->seed.epoch || memcmp(challenge, c->evaluate.seed, VDF_SEED_SIZE) != 0)
        return;
    own_submit(c, registry_seed_tx(c->evaluating, proof, &c->seed, c->has_seed), NULL);
}
