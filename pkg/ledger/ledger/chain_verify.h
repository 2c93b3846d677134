/*
 * Verifies a whole chain from its genesis, trusting nothing but the blocks: syntax, hashes, producers' and
 * transactions' signatures, Merkle roots, order, scripts, RBAC, inputs, and the state hash of every block. It
 * replays the chain into memory with the rules that a node applies to other nodes' blocks. Then the state in
 * the store is checked object by object (blockstore_check_state).
 *
 * If old bodies were pruned, the replay cannot start. Then headers are checked from the genesis, bodies from
 * the oldest one on (except for inputs, scripts and state), and the store's state against the head. A store
 * that was imported from a snapshot, or has pruned old headers, lacks those after the genesis: they are
 * checked from the oldest that it has. Nor can a chain be replayed whose genesis carries another chain's
 * state.
 */
#ifndef KATENA_LEDGER_CHAIN_VERIFY_H
#define KATENA_LEDGER_CHAIN_VERIFY_H

#include "base/err.h"
#include "blockstore/blockstore.h"

#include <stdbool.h>
#include <stdint.h>

struct chain_verify_report {
    uint64_t blocks; /* headers that hold */
    uint64_t bodies; /* blocks whose transactions hold */
    uint64_t transactions;
    uint64_t objects;       /* of the store's state … */
    uint64_t state_height;  /* … after this block: a running node may have added some meanwhile */
    uint64_t replayed_from; /* UINT64_MAX: nothing was replayed, since bodies are pruned */
    bool carried;           /* the genesis begins with another chain's state (BLOCK_CARRIES) */
    uint64_t snapshot;      /* height of the block with whose state the store began; 0: with the genesis */
    uint64_t first_header;  /* headers were checked from this one on; 0: from the genesis */
    struct block_header head;
};

/* Called after each block, for showing how far it is; may be NULL. block is NULL if its body is pruned. */
typedef void (*chain_verify_progress_fn)(void *arg, uint64_t height, uint64_t head,
                                         const struct block *block);

/* 0, or the first fault: ERR_CORRUPT with its block in the message. */
int chain_verify(struct blockstore *store, chain_verify_progress_fn progress, void *arg,
                 struct chain_verify_report *report, struct err *err);

#endif
