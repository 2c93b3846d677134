/*
 * The ledger of a node: the pure core (pending changes, factory, validator, consensus, state) combined with
 * its block store and a thread that runs its steps. All other code with side effects accesses the chain
 * through this interface.
 *
 * Threads: any thread may call any function. Callbacks run on the thread that has the core at that moment:
 * the ledger's own, or one that called ledger_submit_inline or ledger_submit_wait. Only one runs at a time.
 * They must not block, and may submit.
 */
#ifndef KATENA_LEDGER_LEDGER_H
#define KATENA_LEDGER_LEDGER_H

#include "base/err.h"
#include "blockstore/damage.h"
#include "chain/tx.h"
#include "state/state_store.h"
#include "validator/rbac.h"

struct ledger;

struct ledger_options {
    const char *data_dir;
    uint64_t retention_us;  /* bodies and watch history older than this are pruned; 0: a default */
    uint32_t first_segment; /* bytes of the block log's first file; 0: a default (tests take less) */
    uint64_t checkpoint_us; /* see blockstore/blockstore.h; 0: a default */
    bool byzantine;         /* of a new chain: a quorum is more than two thirds (see validator/registry.h) */
    bool aggregates;        /* of a new chain: votes of many are added up (see chain/vote_aggregate.h) */
    /* TX_ID_SIZE bytes: the chain that data_dir must have; none is made, and another one is ERR_CONFLICT.
     * NULL: whatever is there, or a new one. */
    const uint8_t *chain_id;
    int64_t ahead_us;    /* how far the cluster's time is ahead, as others have told (ledger_ahead_us) */
    bool versions_later; /* ledger_keep_versions will be called: a switch before that is told after it */
    struct blockstore_damage damage;
};

/* Opens the chain in data_dir, or makes a new one (genesis, node key) when there is none. Recovery from a
 * crash happens here. The genesis may be another node's: then the chain came by ledger/sync.h. */
int ledger_open(struct ledger **out, const struct ledger_options *options, struct err *err);

/* Ends the thread after the work at hand, makes everything durable, frees. */
void ledger_close(struct ledger *ledger);

/* How far the chain's time is ahead of the clock, since its first node's was when it began. All members have
 * to know. */
int64_t ledger_ahead_us(const struct ledger *ledger);
/* The chain's time. It is further ahead yet while the clock is behind what is final. */
int64_t ledger_clock_us(const struct ledger *ledger);
/* An idle ledger does not notice that the clock was set back. For who finds ledger_clock_us behind a time in
 * the chain: afterwards it has caught up, if that time is final. Blocks; not from a callback. */
void ledger_check_clock(struct ledger *ledger);

const uint8_t *ledger_chain_id(const struct ledger *ledger);    /* TX_ID_SIZE bytes */
const uint8_t *ledger_node_public(const struct ledger *ledger); /* TX_KEY_SIZE bytes */

/* Fills chain_id, time, nonce and the node's key, and gives the transaction its id. It is signed when it is
 * submitted, together with what is submitted at the same time (chain/tx_batch.h). */
int ledger_encode(struct ledger *ledger, struct tx *tx, struct err *err);

struct ledger_result {
    int code;            /* 0: included in a durable block; else enum err_code */
    const char *message; /* why it was rejected */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height;
    uint64_t rv; /* of the first output; output i has rv + i */
};

typedef void (*ledger_done_fn)(void *arg, const struct ledger_result *result);

/* Hands an encoded transaction over (the ledger frees it). done is called once, on another thread, when the
 * transaction is included and durable, or rejected. What is submitted while a block is being written shares
 * the next block and its one disk write. A code of ERR_UNAVAILABLE: the disk is full or failed, nothing was
 * changed; or the node is stopping, stuck, or needs a snapshot (struct ledger_state): then nobody here will
 * know what became of it.
 */
void ledger_submit(struct ledger *ledger, struct tx *tx, ledger_done_fn done, void *arg);

/* Before the ledger is closed: answers all who wait for a result, and who comes later, with ERR_UNAVAILABLE.
 */
void ledger_end_waiting(struct ledger *ledger);

/* As ledger_submit, but when nothing else is going on, the calling thread makes and commits the block itself,
 * and done runs before this returns. That saves two hand-offs between threads (some 95 us each across CPUs),
 * and costs the calling thread a disk write (some 250 us) in which its other connections wait. So it is for a
 * thread that has nothing else to do at the moment. */
void ledger_submit_inline(struct ledger *ledger, struct tx *tx, ledger_done_fn done, void *arg);

/* As ledger_submit_inline, and waits. result (may be NULL) has no message, err has it. Returns result->code;
 * err has the message. */
int ledger_submit_wait(struct ledger *ledger, struct tx *tx, struct ledger_result *result, struct err *err);

/* Reading: the operations of the store, with `ledger_store(ledger)` as its handle. */
const struct state_store_ops *ledger_store_ops(const struct ledger *ledger);
void *ledger_store(const struct ledger *ledger);

/* Called after each block with its changes, in order, before the answers of that block's transactions go
 * out, so that whoever is answered can already see the change in a watch. After a chain switch it is called
 * once, with a new ledger_branch, with the difference between what was told before and the state now: height
 * and head_rv are those of the new head. Deletions come first, with the resourceVersion of the head that was
 * told last, then what was added or modified, ascending by resourceVersion: an object that came back has the
 * one that it had. So whoever goes on from an event's resourceVersion misses nothing, or is told that it is
 * of an abandoned branch. fn NULL ends all subscriptions, and returns when no callback is under way. */
typedef void (*ledger_block_fn)(void *arg, uint64_t height, uint64_t head_rv,
                                const struct state_change *changes, size_t count);
void ledger_subscribe(struct ledger *ledger, ledger_block_fn fn, void *arg);

/* Which branch of the chain subscribers stand on: even. It is odd from the moment in which blocks are
 * abandoned until subscribers have been told of the difference. Each switch makes it greater. Any thread. */
uint64_t ledger_branch(const struct ledger *ledger);

/* While blocks are exchanged for others the store shows the state that both branches have in common: waits,
 * for a fifth of a second at most, until that is over. For reads that begin. Any thread; costs nothing
 * otherwise. */
void ledger_await_switch(struct ledger *ledger);

/* While a switch is not told yet: how subscribers know the objects whose key bytes begin with prefix, as far
 * as that may differ from the state now (object NULL: there is none). False:
 * there is nothing of the kind; the state now is what they know. Any thread. */
struct ledger_told {
    uint64_t rv;      /* the position that they know */
    uint64_t fork_rv; /* the newest one that the chain had then and has now */
};
typedef void (*ledger_told_fn)(void *arg, const void *key, size_t key_len, const struct state_object *object);
bool ledger_told(struct ledger *ledger, const void *prefix, size_t prefix_len, struct ledger_told *told,
                 ledger_told_fn fn, void *arg);

/* Objects that the new branch has in an older version than what was seen of them. Subscribers are told of the
 * switch when each was written again, or after a while. keep_versions: somebody does that, on
 * LEDGER_EVENT_BACKWARD. The caller frees the list and its keys. */
#define LEDGER_BACKWARD_MAX 256
struct ledger_backward {
    struct buf key; /* key bytes */
};
void ledger_keep_versions(struct ledger *ledger, bool keeps);
size_t ledger_backward(struct ledger *ledger, struct ledger_backward **out);

/* How the intent of a transaction begins whose client waits until it is irreversible. He is told the version
 * that it has then, and that stays though another branch had the same change at a later place. */
#define LEDGER_INTENT_FINAL "{\"commit\":\"irreversible\""
bool ledger_tx_wants_final(const struct tx *tx);

/* The newest position that this node had shown when it lately left a branch, before a restart too; 0: none.
 * The head is beyond it, or will be soon. Any thread. */
uint64_t ledger_shown_rv(const struct ledger *ledger);

/* The newest odd ledger_branch whose difference may have older versions than were seen; 0: none. Any thread.
 */
uint64_t ledger_unordered_branch(const struct ledger *ledger);

/* A number that is another one after each switch, and 0 in the middle of one. Any thread. */
uint64_t ledger_switches(const struct ledger *ledger);

/* What a resourceVersion that somebody names is to this chain. */
enum ledger_position {
    LEDGER_POSITION_KNOWN,     /* one of its positions */
    LEDGER_POSITION_AHEAD,     /* greater than the head's: another node may have it already */
    LEDGER_POSITION_ABANDONED, /* of a branch that was abandoned, or of none */
    LEDGER_POSITION_OLD,       /* older than the retained history: whether it was one cannot be told */
};
enum ledger_position ledger_position(struct ledger *ledger, uint64_t rv);

/* Replays the changes with rv in (since, until] from the chain, on the calling thread. Returns ERR_EXPIRED
 * when since is older than the retained history or no position of this chain's past, or when the chain was
 * switched meanwhile (ledger_branch tells). fn returning false ends the replay. */
typedef bool (*ledger_change_fn)(void *arg, const struct state_change *change);
int ledger_history(struct ledger *ledger, uint64_t since, uint64_t until, ledger_change_fn fn, void *arg,
                   struct err *err);

/* ---- with other nodes ---- */

/* How the consensus manager's messages leave: key NULL is all connected peers. Called by the thread that has
 * the core; must not block, nor call back. */
struct ledger_peer_ops {
    void *arg;
    void (*send)(void *arg, const uint8_t *key, const void *bytes, size_t len);
    void (*blame)(void *arg, const uint8_t *key, bool proof, const char *reason);
    /* Whether a connected peer runs a program that says in the chain what it can; NULL: all do. */
    bool (*says_program)(void *arg, const uint8_t *key);
    /* A frame of PEER_CHANNEL_SYNC; by any thread. */
    void (*send_sync)(void *arg, const uint8_t *key, const void *bytes, size_t len);
    /* As peers_resumed_us (peer/pause.h); by any thread. NULL: it never pauses. */
    int64_t (*resumed_us)(void *arg);
};
void ledger_attach_peers(struct ledger *ledger, const struct ledger_peer_ops *ops); /* NULL: detaches */

/* What the peer manager has to tell. A message is decoded and its signatures are checked on the calling
 * thread, which also steps the core when that is free. */
void ledger_peer_up(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
void ledger_peer_down(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
void ledger_peer_distance(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], int64_t round_trip_us);
void ledger_peer_message(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes,
                         size_t len);

/* A frame of PEER_CHANNEL_SYNC: answers it out of this node's chain (ledger/sync.h). */
void ledger_peer_sync(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len);

enum ledger_level {
    LEDGER_UNKNOWN,      /* never heard of, or pruned */
    LEDGER_ACCEPTED,     /* pending on this node, or orphaned and waiting for its replay */
    LEDGER_INCLUDED,     /* in the current chain */
    LEDGER_IRREVERSIBLE, /* in a finalized block */
    LEDGER_REJECTED,     /* did not hold; reason says why. Remembered for the newest few thousand. */
};

struct ledger_tx_status {
    enum ledger_level level;
    uint64_t height, rv;             /* where it is included */
    uint8_t block[TX_ID_SIZE];       /* the hash of that block */
    uint8_t replayed_by[TX_ID_SIZE]; /* the rebased transaction that took its place; zeros: none */
    char reason[256];
};
void ledger_tx_status(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], struct ledger_tx_status *out);

/* Calls fn once, on some thread: when the transaction is in a finalized block (0), when it was rejected, or
 * at the deadline (ERR_TIMEOUT): it may become final later. */
typedef void (*ledger_final_fn)(void *arg, int code, const char *message);
void ledger_on_final(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], int64_t timeout_us,
                     ledger_final_fn fn, void *arg);

struct ledger_state {
    bool outrun;     /* far behind what the others have made final: writes wait until it has caught up */
    uint32_t quorum; /* votes that make a block final */
    uint64_t head_height, final_height;
    uint8_t head_hash[TX_ID_SIZE], final_hash[TX_ID_SIZE];
    int64_t head_time_us, final_time_us;
    size_t pending, orphans;
    uint64_t behind; /* height of blocks that this node knows of and lacks; 0: none */
    bool heard;      /* peers are connected, and all of them have said where they are */
    bool switching;
    bool needs_snapshot; /* what it lacks is pruned everywhere: only a snapshot helps (ledger/sync.h) */
    bool stuck;          /* it cannot write what others made: the disk is full, fails or stalls */
};
/* Its head includes every write that this node has acknowledged. */
void ledger_state(struct ledger *ledger, struct ledger_state *out);

/* The validators as of the current head and how they look from here: at most max, returns how many there are.
 * Copies of the names stand in the caller's array. */
struct ledger_validator {
    char name[254];
    uint8_t key[TX_KEY_SIZE];
    bool self, acting, live, producer, equivocated;
    bool metered;  /* the link or the path to it */
    bool given_up; /* it has told the others to count it as down, for its disk */
    uint64_t head_height;
};
size_t ledger_validators(struct ledger *ledger, struct ledger_validator *out, size_t max);

struct ledger_kind {
    const char *group, *resource;
};

/* Whether work under this name (a reconcile key) is this node's: by rendezvous hashing over the live
 * validators whose programs serve the kind that it is on; kind NULL: over those that serve the most kinds,
 * for it is on all. This node is always live. Two nodes may both say yes for a moment: the chain orders them.
 * Cheap; any thread. */
bool ledger_owns(struct ledger *ledger, const struct ledger_kind *kind, const void *work, size_t len);

/* Whether the node with this name is live, with a program that does not serve the kind. Any thread. */
bool ledger_node_lacks(struct ledger *ledger, const char *node, const struct ledger_kind *kind);

/* Whether some node of the cluster does not know a kind and lets a namespace go all the same while objects of
 * it are there: one of the first release, also while it is away. kind NULL: whether there is such a node.
 * Cheap; any thread. */
bool ledger_overlooks(struct ledger *ledger, const struct ledger_kind *kind);

/* The level of the cluster (validator/upgrade.h). Any thread. finish_upgrade raises it, which all nodes have
 * to be able to follow, and waits until that is included; ERR_CONFLICT: it is not lower. */
uint32_t ledger_level(const struct ledger *ledger);
int ledger_finish_upgrade(struct ledger *ledger, uint32_t level, struct err *err);
/* The same, or the higher one below which no member has ever run: raising to it prevents no rollback. */
uint32_t ledger_available_level(const struct ledger *ledger);
/* Whether the programs of all other nodes, also of those that are down, know controllers by their own names.
 * Cheap; any thread. */
bool ledger_controllers_known(const struct ledger *ledger);

/* The validators' objects. Each call waits until its transaction is included, and signs it with this node's
 * key. register: a new validator, which acts as soon as that is final (at once, when this node is the only
 * one); nothing to do when it is there with that key and those addresses, ERR_EXISTS when the name has
 * another key. remove: it leaves as soon as that is final. ensure_registered: what a node does when it
 * starts: the first node registers itself, any node writes down its new addresses and what its program can,
 * the latter again whenever an older program has dropped it. name, key, addresses, program of v count. */
struct registry_validator;
int ledger_register_validator(struct ledger *ledger, const struct registry_validator *v, struct err *err);
int ledger_remove_validator(struct ledger *ledger, const char *name, struct err *err);
int ledger_ensure_registered(struct ledger *ledger, const struct registry_validator *v, struct err *err);
/* As ledger_remove_validator, but its votes count no more at once. Takes PROGRAM_LEVEL_LOST, and a chain
 * that is not byzantine. */
int ledger_lose_validator(struct ledger *ledger, const char *name, struct err *err);
bool ledger_is_byzantine(const struct ledger *ledger);

/* Called, on the thread that has the core, when the set of live validators or of validators has changed, when
 * there are new orphans, when blocks became final, when this node needs a snapshot, when versions would
 * run back (ledger_backward), when ledger_placings grows, and for ledger_review_due (merging.h): it should
 * only wake somebody. */
enum ledger_event {
    LEDGER_EVENT_MEMBERS,
    LEDGER_EVENT_ORPHANS,
    LEDGER_EVENT_FINAL,
    LEDGER_EVENT_NEEDS_SNAPSHOT,
    LEDGER_EVENT_BACKWARD,
    LEDGER_EVENT_PLACING,
    LEDGER_EVENT_REVIEW,
    LEDGER_EVENT_STORE_FAILED /* blockstore_has_failed */
};
typedef void (*ledger_event_fn)(void *arg, enum ledger_event event);
/* fn NULL ends all of them. */
void ledger_subscribe_events(struct ledger *ledger, ledger_event_fn fn, void *arg);

/* Whether the peers were told to count this node as down while a write hangs. No event can say so. Any
 * thread. */
bool ledger_is_stalled(const struct ledger *ledger);

/* Orphans (blockstore.h), one after the other. They are submitted as they are by ledger_submit_again, since a
 * rejection is not the end of one; what takes its place like any transaction. ledger_orphan_done when either
 * is included, or when nothing is left to be done. */
int ledger_orphan_next(struct ledger *ledger, uint64_t after, uint64_t *number, struct tx **out,
                       struct err *err);
/* The last position that the chain has in common with the branch that an orphan comes from: where it begins
 * to hold what its maker did not know. Where that is not remembered, it is the last one before made_us,
 * when it was made. Never older than the retained history; 0: there is none. */
uint64_t ledger_orphan_fork(struct ledger *ledger, uint64_t number, int64_t made_us);
/* They come into one block, as far as it holds them: who reads sees an object that changed often once, in its
 * last version. Takes the transactions. */
struct ledger_again {
    struct tx *tx;
    void *arg; /* for done */
};
void ledger_submit_again(struct ledger *ledger, const struct ledger_again *list, size_t count,
                         ledger_done_fn done);
int ledger_orphan_done(struct ledger *ledger, uint64_t number, struct err *err);

/* Which of these (NULL: none) have a submitter who was not answered when their blocks were abandoned, and is
 * not yet. He hears what becomes of them; if he is refused, they are no orphans any more. */
void ledger_orphans_awaited(struct ledger *ledger, struct tx *const *txs, bool *awaited, size_t count);

/* Nothing of it can be kept. Returns whether somebody waited for it to be final, and has heard of it now. */
bool ledger_orphan_lost(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], const char *why);

/* The RBAC policy of the current head: a counted reference, released with rbac_policy_release. */
struct rbac_policy *ledger_policy(struct ledger *ledger);

#endif
