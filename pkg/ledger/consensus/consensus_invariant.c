/*
 * The invariants that hold between any two steps of the core. See consensus_internal.h.
 *
 * A violation is a bug in this process. Nothing here may depend on what a peer sends, what the clock shows or
 * whether the disk is intact. In particular, two conflicting blocks can be finalized when more validators are
 * faulty than the quorum tolerates, so that is not asserted.
 */
#include "consensus/consensus_internal.h"

#include <assert.h>
#include <string.h>

#define COUNTED_MAX 256 /* a pass over more nodes would be most of the cost of a step */

static bool same_hash(const uint8_t a[HASH_SIZE], const uint8_t b[HASH_SIZE])
{
    return memcmp(a, b, HASH_SIZE) == 0;
}

static void assert_nodes(const struct consensus *c)
{
    uint32_t up = 0;
    for (uint32_t i = 0; i < c->direct_count; i++)
        assert(c->nodes[c->direct[i]].up && !c->nodes[c->direct[i]].indirect);
    for (uint32_t i = 0; c->node_count <= COUNTED_MAX && i < c->node_count; i++)
        up += c->nodes[i].up;
    assert(up == c->peers_up || c->node_count > COUNTED_MAX);
    assert(!c->nodes[c->self].up && !c->nodes[c->self].equivocated);
    assert(c->producer == NO_NODE || c->producer < c->node_count);
    assert(c->head_set < c->set_count);
    assert(c->alone == (set_sole(c, c->head_set) == c->self));
}

/* Only a sole validator has no tree, and then all its blocks are final. */
static void assert_no_tree(const struct consensus *c)
{
    assert(c->alone && !c->finality && !c->switching);
    assert(c->final_height == c->head.height && same_hash(c->final_hash, c->head.hash));
    assert(c->body_count == 0);
}

/* The finalized block is the root of the tree, and an ancestor of the head. */
static void assert_tree(const struct consensus *c)
{
    const struct fork_node *root = fork_choice_root(c->tree), *head = tree_head(c);
    assert(fork_node_block(root)->height == c->final_height);
    assert(same_hash(fork_node_block(root)->hash, c->final_hash));
    assert(head && fork_node_block(head)->height == c->head.height);
    assert(fork_node_leads_to(root, head) && !fork_node_is_withheld(head));
    assert(finality_justified(c->finality)->round >= finality_finalized(c->finality)->round);
}

static void assert_counts(const struct consensus *c)
{
    assert(c->body_count == c->bodies_by_hash.count);
    assert((c->body_count == 0) == (c->body_bytes == 0));
    assert(c->vote_count <= VOTES_MAX && c->held_count <= HELD_MAX);
}

/* A block in flight extends the head, and a rewind in flight reverts no final block. */
static void assert_flight(const struct consensus *c, const struct consensus_persist *persist)
{
    if (persist->type == CONSENSUS_PERSIST_BLOCK) {
        const struct block_header *header = &persist->block->header;
        assert(header->height == c->head.height + 1 && same_hash(header->parent, c->head.hash));
        assert(header->time_us > c->head.time_us);
    } else if (persist->type == CONSENSUS_PERSIST_REWIND) {
        assert(persist->height >= c->final_height && persist->height < c->head.height);
    }
}

/* A vote waits exactly as long as its lock is still to be written. */
static void assert_voter(const struct consensus *c)
{
    bool recording = c->flight && c->flight->persist.type == CONSENSUS_PERSIST_RECORD;
    if (c->voter.waiting)
        assert(c->record_due || (recording && c->record_in_flight_votes));
    else
        assert(!c->record_in_flight_votes);
}

void invariant_assert(const struct consensus *c)
{
    assert_nodes(c);
    if (c->tree)
        assert_tree(c);
    else
        assert_no_tree(c);
    assert_counts(c);
    if (c->flight)
        assert_flight(c, &c->flight->persist);
    if (c->stage.prepared)
        assert(same_hash(c->stage.prepared->batch.block->header.parent, c->head.hash));
    assert_voter(c);
}
