/*
 * Screens the validator changes of a block before it enters the tree, where nodes may be Byzantine.
 *
 * Votes are counted against the set at their target, which need not have been validated. Invented voters
 * could therefore finalize any ancestor of an invalid block. These checks follow from the validity rules, so
 * they reject no valid block of any release. See consensus_internal.h.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"

#include <sodium.h>
#include <string.h>

#define INTRODUCED_MAX 256 /* more joins than a node that is catching up has waiting to be applied */

static bool same_voters(const struct membership *a, const struct membership *b)
{
    return !memcmp(a->members, b->members, sizeof(a->members));
}

/* Whether the voters of the second set are those of the first, once its pending change is in effect. */
static bool is_successor(const struct member_set *set, const struct member_set *next)
{
    struct membership voters = set->acting;
    for (const struct member *m = set->members; m < set->members + set->count; m++)
        if (registry_seat_is_changing(m->phase, m->seat))
            voters.members[m->place / 8] ^= (uint8_t)(1 << m->place % 8);
    return same_voters(&voters, &next->acting);
}

static enum screening screen_list(const struct consensus *c, const struct buf *bytes,
                                  const struct membership *voters, struct vote *statement)
{
    struct vote_certificate certificate;
    if (vote_certificate_decode(&certificate, (const uint8_t *)bytes->data, bytes->len, NULL) != 0)
        return SCREEN_INVALID;
    uint32_t signers = 0;
    for (size_t i = 0; i < certificate.count; i++)
        signers += membership_has(voters, node_find(c, certificate.votes[i].validator));
    *statement = certificate.votes[0];
    vote_certificate_free(&certificate);
    return signers >= finality_quorum(voters->count, true) ? SCREEN_PASSED : SCREEN_INVALID;
}

static int by_key(const void *left, const void *right)
{
    const struct node *const *a = left, *const *b = right;
    return memcmp((*a)->key, (*b)->key, TX_KEY_SIZE);
}

static enum screening screen_aggregate(const struct consensus *c, const struct buf *bytes,
                                       const struct membership *voters, struct vote *statement)
{
    const struct node *sorted[REGISTRY_MAX];
    const uint8_t *keys[REGISTRY_MAX];
    struct vote_aggregate aggregate;
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->node_count; i++)
        if (membership_has(voters, i))
            sorted[count++] = &c->nodes[i];
    if (vote_aggregate_decode(&aggregate, (const uint8_t *)bytes->data, bytes->len, NULL) != 0 ||
        aggregate.set_size != count || vote_aggregate_count(&aggregate) < finality_quorum(count, true))
        return SCREEN_INVALID;
    qsort(sorted, count, sizeof(const struct node *), by_key);
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = sorted[i]->bls_key;
        if (vote_aggregate_has(&aggregate, i) && sodium_is_zero(keys[i], BLS_KEY_SIZE))
            return SCREEN_UNDECIDED;
    }
    *statement = aggregate.statement;
    return vote_aggregate_verify(&aggregate, keys) ? SCREEN_PASSED : SCREEN_INVALID;
}

/* A final block is valid. So a branch can be followed through many changes before any of it is applied. */
static void trust_bls_keys(struct consensus *c, const struct member_set *final)
{
    for (const struct member *m = final->members; m < final->members + final->count; m++)
        if (!sodium_is_zero(m->bls_key, BLS_KEY_SIZE))
            memcpy(c->nodes[m->place].bls_key, m->bls_key, BLS_KEY_SIZE);
}

static enum screening screen_certificate(struct consensus *c, const struct tx *tx,
                                         const struct membership *voters, const struct member_set *after)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct vote statement;
    if (!registry_certificate(tx, &bytes))
        return SCREEN_INVALID;
    enum screening result = c->chain.aggregates && voters->count > VOTE_LIST_MAX
                                ? screen_aggregate(c, &bytes, voters, &statement)
                                : screen_list(c, &bytes, voters, &statement);
    if (result != SCREEN_PASSED)
        return result;
    /* If the certified block is older than the root, its change is still pending there. */
    const struct fork_node *source = fork_choice_find(c->tree, statement.source) ?: fork_choice_root(c->tree);
    const struct member_set *final = c->sets[fork_node_block(source)->tag];
    if (statement.kind != VOTE_CHECKPOINT || statement.round != statement.number + 1 ||
        memcmp(statement.chain, c->chain.id, HASH_SIZE) != 0 || !is_successor(final, after))
        return SCREEN_INVALID;
    trust_bls_keys(c, final);
    return SCREEN_PASSED;
}

static size_t count_changes(const struct block *block, const struct tx **last)
{
    size_t count = 0;
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        for (size_t k = 0; k < block->txs[i]->output_count; k++)
            if (registry_is_key(&block->txs[i]->outputs[k].key)) {
                *last = block->txs[i];
                count++;
            }
    return count;
}

static size_t count_introduced(const struct consensus *c, uint32_t from)
{
    size_t count = 0;
    for (uint32_t i = 0; i < c->node_count; i++)
        count += c->nodes[i].introduced_by == from + 1;
    return count;
}

enum screening screen_block(struct consensus *c, const struct block *block, uint32_t from, uint32_t *set)
{
    const struct tx *tx = NULL;
    size_t changes = c->chain.byzantine ? count_changes(block, &tx) : 0;
    if (changes > 1)
        return SCREEN_INVALID;
    if (changes && count_introduced(c, from) >= INTRODUCED_MAX)
        return SCREEN_UNDECIDED;
    const struct membership *voters = &c->sets[*set]->acting;
    uint32_t known = c->node_count;
    *set = set_after(c, *set, block);
    if (!changes)
        return SCREEN_PASSED;
    if (c->node_count > known)
        c->nodes[known].introduced_by = from + 1;
    const struct member_set *after = c->sets[*set];
    if (same_voters(&after->acting, voters))
        return SCREEN_PASSED;
    enum screening result = screen_certificate(c, tx, voters, after);
    /* A restart loses the BLS key of a voter that the head has removed. Another branch may remove it too. */
    bool validated = same_voters(&after->acting, &c->sets[c->head_set]->acting);
    return result == SCREEN_UNDECIDED && validated ? SCREEN_PASSED : result;
}
