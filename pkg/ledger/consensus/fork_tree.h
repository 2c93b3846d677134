/* The block tree's representation, shared by fork_choice.c and fork_eviction.c. */
#ifndef KATENA_CONSENSUS_FORK_TREE_H
#define KATENA_CONSENSUS_FORK_TREE_H

#include "chain/bytemap.h"
#include "consensus/fork_choice.h"

struct fork_node {
    struct fork_block block;
    struct fork_choice *tree;
    struct fork_node *parent; /* the nearest ancestor that is not evicted */
    struct fork_node *jump;   /* see jump_set */
    uint64_t claim_height;    /* see fork_node_claim_height */
    uint64_t staged_height;   /* of the newest staged block up to it; 0 in one that was evicted */
    uint32_t depth;           /* steps by `parent` to the root */
    uint32_t segment;
    uint32_t children;
    bool withheld;
    bool released; /* by fork_choice_release, and not only by a child */
    bool kept;
};

struct fork_choice {
    struct fork_node **nodes; /* parents before children; the root first */
    size_t count, cap;
    struct segment *segments; /* in the same order */
    uint32_t segment_count;
    struct bytemap by_hash;
    struct attestation *latest; /* by validator */
    uint32_t validators;
    uint32_t recent_rounds;
    bool trusts_releases;

    struct fork_store store;
    uint64_t evicted_max; /* no higher block is evicted */
    size_t settled_count; /* of nodes, after the last eviction or finalization */
};

/* Whether evicted blocks lie between the node and its parent. */
static inline bool fork_node_has_gap(const struct fork_node *node)
{
    return node->parent && node->parent->block.height + 1 != node->block.height;
}

/* fork_choice.c. Drops the nodes that are not marked as kept; the first that is becomes the root. */
void fork_tree_sift(struct fork_choice *fc);
/* After nodes were inserted into a segment. */
void fork_tree_reindex(struct fork_choice *fc);

/* fork_eviction.c. These load a block, if it is evicted, and some around it. No node moves. */
void fork_load_before(const struct fork_node *node, uint64_t height); /* in the node's gap */
void fork_load_middle(const struct fork_node *node);                  /* of its gap, and no others */
void fork_load_height(struct fork_choice *fc, uint64_t height);
void fork_load_hash(struct fork_choice *fc, const uint8_t hash[HASH_SIZE]);

#endif
