/*
 * Signature shares and aggregate certificates, in clusters that aggregate the signatures of many validators
 * (chain/vote_aggregate.h).
 *
 * Votes are the same as in other clusters. Only while a validator set change waits for a certificate, each
 * voter signs its vote a second time, for the aggregate, and sends that share right after the vote. A node
 * that has the shares of a quorum aggregates them. So nothing is signed, sent or verified for aggregates
 * while the validator set is stable.
 *
 * Shares are not relayed, so a node knows the sender of each, and only nodes that are connected to a quorum
 * build certificates; one such node is enough. A share that is too late for its round is replaced by that of
 * the next: the rounds continue until there is a certificate.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"

#include <string.h>

static bool same_statement(const struct vote_share *a, const struct vote_share *b)
{
    return a->round == b->round && memcmp(a->source, b->source, HASH_SIZE) == 0 &&
           memcmp(a->target, b->target, HASH_SIZE) == 0;
}

/* A node's share in the same certificate as another one's; NULL: it has sent none. */
static struct vote_share *share_like(const struct consensus *c, uint32_t node, const struct vote_share *share)
{
    struct vote_share *shares = node == NO_NODE ? NULL : c->nodes[node].shares;
    struct vote_share *found = shares ? &shares[share->round % SHARES_KEPT] : NULL;
    return found && same_statement(found, share) ? found : NULL;
}

static bool has_quorum(const struct consensus *c, const struct vote_share *share)
{
    const struct member_set *set = c->sets[c->head_set];
    uint32_t count = 0;
    for (size_t i = 0; i < set->count; i++)
        count += node_votes(c, set->members[i].place) && share_like(c, set->members[i].place, share);
    return count >= finality_quorum(set->acting.count, c->chain.byzantine);
}

/* The source has to be on this chain, with the change before it or in it. */
static bool source_find(const struct consensus *c, const struct vote_share *share, uint64_t *height,
                        int64_t *time_us)
{
    return c->chain.find_block(c->chain.arg, share->source, height, time_us) &&
           *time_us >= block_time_of_rv(pending_change(c)->rv);
}

static struct vote statement_of(const struct consensus *c, const struct vote_share *share)
{
    struct vote statement = {.kind = VOTE_CHECKPOINT, .round = share->round + 1, .number = share->round};
    memcpy(statement.chain, c->chain.id, HASH_SIZE);
    memcpy(statement.source, share->source, HASH_SIZE);
    memcpy(statement.target, share->target, HASH_SIZE);
    return statement;
}

/* Whoever sent a wrong share costs everybody a verification of each; it is not listened to again. */
static void share_refuse(struct consensus *c, uint32_t node)
{
    c->nodes[node].shares_refused = true;
    free(c->nodes[node].shares);
    c->nodes[node].shares = NULL;
    out_blame(c, node, true, "its share in a certificate is wrong");
}

/* Adds up the shares in one certificate of all that act, ascending by key as the registry is. False: they are
 * not enough, without the wrong ones. */
static bool add_up(struct consensus *c, const struct vote_share *like, struct vote_aggregate *out)
{
    const uint8_t *keys[REGISTRY_MAX] = {0}, *signatures[REGISTRY_MAX] = {0};
    uint32_t sender[REGISTRY_MAX]; /* NO_NODE: it has sent none */
    size_t count = 0;
    for (size_t i = 0; i < c->registry_count; i++) {
        if (!registry_votes(&c->registry[i]))
            continue;
        uint32_t node = node_find(c, c->registry[i].key);
        const struct vote_share *share = share_like(c, node, like);
        sender[count] = share ? node : NO_NODE;
        keys[count] = c->registry[i].bls.key;
        signatures[count++] = share ? share->signature : NULL;
    }
    struct vote statement = statement_of(c, like);
    size_t signers = vote_aggregate_make(out, &statement, keys, signatures, count);
    for (size_t i = 0; i < count; i++)
        if (sender[i] != NO_NODE && !signatures[i])
            share_refuse(c, sender[i]);
    return signers >= finality_quorum((uint32_t)count, c->chain.byzantine);
}

static bool is_wanted(const struct consensus *c)
{
    return change_waits(c) && validator_wants_aggregate(&c->chain);
}

static void share_keep(struct consensus *c, uint32_t node, const struct vote_share *share)
{
    struct node *n = &c->nodes[node];
    if (!n->shares)
        n->shares = mem_calloc(SHARES_KEPT, sizeof(*n->shares));
    n->shares[share->round % SHARES_KEPT] = *share;
    uint64_t height;
    int64_t time_us;
    struct vote_aggregate aggregate;
    if (!is_wanted(c) || !has_quorum(c, share) || !source_find(c, share, &height, &time_us) ||
        !add_up(c, share, &aggregate))
        return;
    buf_clear(&c->certificate);
    vote_aggregate_encode(&c->certificate, &aggregate);
    memcpy(c->certified, share->source, HASH_SIZE);
    c->certified_height = height;
    c->certified_time_us = time_us;
}

void receive_share(struct consensus *c, uint32_t from, const struct message *message)
{
    if (c->chain.aggregates && node_is_registered(c, from) && !c->nodes[from].shares_refused)
        share_keep(c, from, &message->share);
}

void share_send(struct consensus *c, const struct vote *vote)
{
    if (vote->round != vote->number + 1 || !is_wanted(c))
        return;
    struct message message = {.type = MESSAGE_SHARE, .share = {.round = vote->number}};
    memcpy(message.share.source, vote->source, HASH_SIZE);
    memcpy(message.share.target, vote->target, HASH_SIZE);
    struct vote statement = statement_of(c, &message.share);
    vote_share_sign(message.share.signature, &statement, c->secret_key);
    out_send(c, NO_NODE, &message);
    share_keep(c, c->self, &message.share);
}
