/*
 * Snapshot sync: fetches the state at a final block (blockstore.h, "snapshots") from other nodes, for a node
 * that has no chain yet, or was offline for longer than blocks are retained. Everything after that block
 * arrives through the consensus manager's own messages.
 *
 * Frames of PEER_CHANNEL_SYNC, integers little-endian:
 *
 *   u8 1 GET_MANIFEST
 *   u8 2 MANIFEST   id 32 | the manifest; id is its BLAKE2b hash
 *   u8 3 GET_CHUNK  id 32 | u32 index
 *   u8 4 CHUNK      id 32 | u32 index | the chunk
 *   u8 5 LACK       id 32 (zeros: no manifest): the snapshot is no longer kept; ask for a manifest again
 *   u8 6 STUCK, u8 7 FOLLOWS: the sender's disk accepts no blocks, or does again (ledger_stuck.c)
 *   u8 8 MERGING    u8 flags (1: all scopes, 2: busy) | u64 height | u64 for each scope: what the sender has
 *                   yet to merge when its head is at that height (merging.h)
 *   u8 9 HOLD       keep the snapshot: the sender is still fetching it, but it or its link is slow
 *   u8 10 COMPARE   id 32 | ids of 32 bytes: the sender's final block, then later blocks, oldest first, and
 *                   transactions (shortcut.h)
 *   u8 11 ADVICE    that id 32 | u64 height of the last shared block | u64 min_height (0: fetch the blocks) |
 *                   u64 max_time_us | the ids of those transactions that are final here
 *   u8 12 GET_HEAD  u64 question (consensus/read_index.h)
 *   u8 13 HEAD      that question | u64 height | hash 32 | u8 1 while the sender merges, else 0
 *   u8 14           a report of the sender's clock, which never reaches the ledger (node/node_clock.c)
 *   u8 15 FINAL     u64 height | u64 time_us | hash 32: a final block of the sender (ledger_diverged.c)
 *
 * The server is ledger_peer_sync. This is the client, which runs while there is no ledger. It asks every peer
 * for its manifest, takes the highest, and requests chunks round-robin from the peers that have the same one,
 * a few at a time. A peer that does not respond is skipped; when no peer has the snapshot any more, the
 * client starts again with a newer one. Fetched chunks stay on disk, so the download resumes after a restart.
 *
 * Threads: ledger_sync_peer_up, _peer_down and _frame only queue an event, on any thread. All work, and every
 * callback, runs in ledger_sync_wait, whose thread also calls the other functions.
 */
#ifndef KATENA_LEDGER_SYNC_H
#define KATENA_LEDGER_SYNC_H

#include "base/err.h"
#include "chain/tx.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ledger_sync;

struct ledger_sync_progress {
    uint64_t height; /* of the snapshot; 0: no manifest yet */
    size_t chunks, have;
    size_t peers; /* that can be asked */
};

/* Which snapshots will do. Zeros: any. */
struct ledger_sync_range {
    uint64_t min_height;
    int64_t max_time_us; /* a later one ends the sync with ERR_EXPIRED */
};

struct ledger_sync_options {
    const char *data_dir; /* the chain comes to be in its folder "chain" */
    uint8_t chain_id[TX_ID_SIZE];
    struct ledger_sync_range range;
    void *arg;
    void (*send)(void *arg, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len);
    void (*progress)(void *arg, const struct ledger_sync_progress *progress); /* may be NULL */
    int64_t patience_us; /* a peer that does not answer in this time is passed over; 0: 5 s */
    bool (*is_metered)(void *arg, const uint8_t key[TX_KEY_SIZE]); /* may be NULL */
};

int ledger_sync_start(struct ledger_sync **out, const struct ledger_sync_options *options, struct err *err);

void ledger_sync_peer_up(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE]);
void ledger_sync_peer_down(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE]);
void ledger_sync_frame(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE], const void *bytes,
                       size_t len);

/* A peer is sending, though nothing is whole yet: on a slow link a chunk takes minutes. It counts as an
 * answer. */
void ledger_sync_peer_sends(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE]);

/* Waits until the chain can be opened with ledger_open. ERR_TIMEOUT: not yet; wait again. Other errors: it
 * will not work. */
int ledger_sync_wait(struct ledger_sync *sync, int64_t timeout_us, struct err *err);

/* Takes NULL. What was fetched stays for the next time. */
void ledger_sync_stop(struct ledger_sync *sync);

#endif
