/*
 * The fork choice rule: the block tree and the choice of its head (docs/internals/consensus.md).
 *
 * Starting at the last justified block, take at each fork the branch with a block that claims the majority.
 * If both have one or neither, take the one on which some node has applied a staged block, since that block
 * is final. If that decides nothing either, take the one that the most distinct validators support, each by
 * its latest attestation if that is recent. Ties go to the longer chain, then to the block with the lower
 * hash. Length alone decides nothing: both sides of a partition produce blocks at the same rate, but the
 * larger side has more attesters (paper 000, propositions 4 and 5). Equivocators do not count.
 *
 * A staged block is *withheld* until it is released or gets a child: it is in the tree, so that votes for it
 * count, but it is never the head.
 *
 * The root of the tree is the finalized block. fork_choice_finalize moves the root and drops all blocks that
 * do not descend from it, so no head ever abandons a finalized block.
 *
 * Nothing may be final for months. So only a new fork, fork_choice_finalize and fork_choice_reject visit
 * every block; the rest takes time by the number of forks, or logarithmic in the length of a branch. And old
 * blocks of the stored chain are evicted from memory, and loaded again by any function that needs them.
 *
 * Pure; one thread. Validators are identified by their index (place), 0 to n - 1, in the validator set.
 */
#ifndef KATENA_CONSENSUS_FORK_CHOICE_H
#define KATENA_CONSENSUS_FORK_CHOICE_H

#include "chain/hash.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct fork_block {
    uint8_t hash[HASH_SIZE];
    uint8_t parent[HASH_SIZE];
    uint64_t height; /* the parent's and one; set by fork_choice_add */
    int64_t time_us;
    bool majority; /* BLOCK_MAJORITY */
    bool staged;   /* BLOCK_STAGED */
    uint32_t tag;  /* the caller's */
};

struct fork_choice;
struct fork_node; /* a block in the tree; valid until it is dropped or evicted */

/* recent_rounds: an attestation of round r counts in the rounds up to r + recent_rounds. */
struct fork_choice *fork_choice_new(uint32_t validators, uint32_t recent_rounds,
                                    const struct fork_block *root);
void fork_choice_free(struct fork_choice *fc);

/* Only after this do staged blocks outrank attesters. A Byzantine validator can have any block released. */
void fork_choice_trust_releases(struct fork_choice *fc);

/* The stored chain. */
struct fork_store {
    void *arg;
    bool (*height_of)(void *arg, const uint8_t hash[HASH_SIZE], uint64_t *height);
    struct fork_block (*block_at)(void *arg, uint64_t height); /* of an evicted block; its tag is ignored */
    uint32_t resident; /* so many blocks up to the head are not evicted; 0: none is */
};
void fork_choice_use_store(struct fork_choice *fc, const struct fork_store *store);

/* head is that of the stored chain. Takes constant time on average. */
void fork_choice_evict(struct fork_choice *fc, const struct fork_node *head);
/* Before the stored chain is rewound from head to height. */
void fork_choice_load_above(struct fork_choice *fc, const struct fork_node *head, uint64_t height);

enum fork_added { FORK_ADDED, FORK_KNOWN, FORK_NO_PARENT };

/* Adds a block below its parent. FORK_NO_PARENT: the parent is not known, or on a branch that was dropped. */
enum fork_added fork_choice_add(struct fork_choice *fc, const struct fork_block *block);

const struct fork_node *fork_choice_find(const struct fork_choice *fc, const uint8_t hash[HASH_SIZE]);
const struct fork_node *fork_choice_root(const struct fork_choice *fc);
const struct fork_block *fork_node_block(const struct fork_node *node);
const struct fork_node *fork_node_parent(const struct fork_node *node); /* NULL: the root */

/* Of the newest block on the way from the root to node that claims the majority; 0: none does. */
uint64_t fork_node_claim_height(const struct fork_node *node);

bool fork_node_is_withheld(const struct fork_node *node);

/* Says that some node has applied the block, or is to. It need not be in the tree. Returns whether that is
 * new. */
bool fork_choice_release(struct fork_choice *fc, const uint8_t hash[HASH_SIZE]);

/* Whether a is b or an ancestor of it. */
bool fork_node_leads_to(const struct fork_node *a, const struct fork_node *b);

/* The newest block on the way from the root to node that is no higher; at least the root. */
const struct fork_node *fork_node_at_height(const struct fork_node *node, uint64_t height);

/* The newest block on the way from the root to node that was made at or before time_us; at least the root. */
const struct fork_node *fork_node_at_time(const struct fork_node *node, int64_t time_us);

/* A validator's head in a round. The latest round counts, the first one of a round; the block may come later
 * than its attestation. */
void fork_choice_attest(struct fork_choice *fc, uint32_t validator, uint64_t round,
                        const uint8_t head[HASH_SIZE]);

/* The validator counts for nobody until it attests again, in whatever round. */
void fork_choice_withdraw(struct fork_choice *fc, uint32_t validator);

/* From now on the validator counts for nobody: it was proved to contradict itself. */
void fork_choice_exclude(struct fork_choice *fc, uint32_t validator);
bool fork_choice_is_excluded(const struct fork_choice *fc, uint32_t validator);

/* The head, by the rule above, of the branch below start, which is not withheld. */
const struct fork_node *fork_choice_head(struct fork_choice *fc, const struct fork_node *start,
                                         uint64_t round);

/* How many attesters the last fork_choice_head has found on the branches of the block's siblings. */
uint32_t fork_choice_rivals(const struct fork_choice *fc, const struct fork_node *node);

/* Takes a block and all that descends from it out of the tree; it is not the root. */
void fork_choice_reject(struct fork_choice *fc, const struct fork_node *node);

/* Blocks in memory, and the i-th one; parents before children. Tips and forks are among them. */
size_t fork_choice_count(const struct fork_choice *fc);
const struct fork_node *fork_choice_node(const struct fork_choice *fc, size_t i);

/* The blocks without a child, in the reverse order of their arrival: the one after `tip`, or with NULL the
 * first. NULL: no more. */
const struct fork_node *fork_choice_next_tip(const struct fork_choice *fc, const struct fork_node *tip);

/* The newest block that both are or descend from. */
const struct fork_node *fork_node_common(const struct fork_node *a, const struct fork_node *b);

/* Makes the block the root. */
void fork_choice_finalize(struct fork_choice *fc, const struct fork_node *node);

#endif
