/*
 * The consensus manager: one pure step function. It takes an event with the time, and returns an update.
 *
 *     struct consensus_update update;
 *     consensus_step(c, &event, &update);
 *     1. send update.sends;
 *     2. if update.persist is set, write it durably and apply it to the store;
 *     3. give the callers their update.answers;
 *     4. report the completed write with a CONSENSUS_PERSISTED event, and step again at update.wake_us.
 *
 * A block may be sent before it is durable on this node; a separate MESSAGE_HAVE announces that it is.
 *
 * Transactions arrive with CONSENSUS_SUBMIT and wait in the pending changes. With one validator, a
 * CONSENSUS_TICK makes a block of them when no disk write is in flight. With several, the producer of the
 * slot does (consensus/roles.h), and the others forward their transactions to it. docs/internals/consensus.md
 * describes producer failover, and the handover of a slot's last block.
 *
 * A transaction is acknowledged when its block is durable on this node and, while another validator is
 * connected, on at least one other; while a quorum of the voters keeps up, also on a quorum. A rejection that
 * is caused by another transaction of the same block is reported with that block, so that a client that gets
 * "already exists" can read the object; all other rejections are reported at once. A transaction that is
 * already in the chain is acknowledged as included.
 *
 * A transaction with `staged` set goes into a staged block, which no node applies before it is final. It is
 * acknowledged or rejected only by final blocks; or by all voters of a side that is the majority without a
 * quorum. Where neither can be had, the answer is ERR_UNAVAILABLE with CONSENSUS_UNCONFIRMED. One with
 * TX_STAGED_OR_ALONE waits instead, until there is a quorum or this node is cut off (consensus/contact.h).
 *
 * Other nodes' blocks are kept in a tree (fork_choice.h). When another branch becomes the best one, a reorg
 * follows: the core asks for a rewind to the last common block, then for the branch's blocks one by one. The
 * caller must resubmit the rolled-back transactions (the orphans of blockstore.h). The last finalized block
 * is never rolled back.
 *
 * Validators are objects of the chain (validator/registry.h). A chain without such objects has one validator:
 * the producer of its genesis. While this node is the only active validator, each durable block is final at
 * once, without a vote.
 *
 * One thread. No clock, no randomness, and no I/O except for reading the store through the ops.
 */
#ifndef KATENA_CONSENSUS_CONSENSUS_H
#define KATENA_CONSENSUS_CONSENSUS_H

#include "base/buf.h"
#include "base/err.h"
#include "chain/block.h"
#include "chain/lthash.h"
#include "chain/tx.h"
#include "consensus/finality.h"
#include "consensus/message.h"
#include "consensus/roles.h"
#include "state/state.h"
#include "state/state_store.h"
#include "validator/rbac.h"
#include "vdf/vdf.h"

#include <stdint.h>

#define CONSENSUS_UNCONFIRMED "no quorum has confirmed the transaction; it may still be included"

struct consensus;

/* What the core reads of the blocks that the store has. Each may be called in consensus_new and in any step;
 * at no time is a write under way then. ERR_NOT_FOUND where there is none, ERR_GONE where it was pruned. */
struct consensus_chain_ops {
    /* The newest block of the current chain, and the state hash there. */
    int (*head)(void *store, struct block_header *header, struct lthash *hash, struct err *err);
    int (*block_at)(void *store, uint64_t height, struct block **out, struct err *err);
    int (*header_at)(void *store, uint64_t height, struct block_header *out, struct err *err);
    /* Of a block on the current chain. */
    int (*height_of)(void *store, const uint8_t hash[HASH_SIZE], uint64_t *height, struct err *err);
    /* Of a transaction on the current chain: its block and its place among the block's transactions. */
    int (*place_of_tx)(void *store, const uint8_t id[TX_ID_SIZE], uint64_t *height, uint32_t *index,
                       struct err *err);
    /* A block on an abandoned branch. */
    int (*side_block)(void *store, const uint8_t hash[HASH_SIZE], struct block **out, struct err *err);
};

struct consensus_settings {
    struct roles_settings roles;
    int64_t round_us;         /* attestations and votes go out once in a round; divides the slot */
    int64_t turn_us;          /* how long each place in the slot's order waits for those before it */
    uint32_t patience_rounds; /* how long a voter waits for a quorum at most; 0: it goes by the clock alone */
    uint32_t resident_blocks; /* of those that are not final, the newest stay in memory (fork_choice.h) */
};

/* Slots of 1 s, rounds of 125 ms, turns of 250 ms, patience for 32 s. */
#define CONSENSUS_SETTINGS_DEFAULT \
    ((struct consensus_settings){ROLES_SETTINGS_DEFAULT, 125000, 250000, 256, 256})

struct consensus_options {
    const struct block_header *genesis;
    const struct state_store_ops *store_ops;
    const struct consensus_chain_ops *chain_ops;
    void *store;            /* handle of both */
    uint8_t secret_key[64]; /* of this node (libsodium's form of Ed25519) */
    const void *record;     /* the newest that CONSENSUS_PERSIST_RECORD asked for; NULL: none */
    size_t record_len;
    struct buf staged; /* what came with that record */
    struct consensus_settings settings;
    int64_t now_us;
};

/* Everything in options but the store is copied. */
int consensus_new(struct consensus **out, const struct consensus_options *options, struct err *err);
void consensus_free(struct consensus *c);

enum consensus_event_type {
    CONSENSUS_SUBMIT,    /* a transaction to include: tx, token */
    CONSENSUS_TICK,      /* time has passed or a batch is complete */
    CONSENSUS_PERSISTED, /* what an update asked to persist is durable and applied */
    /* It could not be written. A block is dropped, the head stays, its transactions are answered with
       ERR_UNAVAILABLE; anything else is asked for again later. */
    CONSENSUS_PERSIST_FAILED,
    CONSENSUS_PEER_UP,   /* connected to this node: peer (its key) */
    CONSENSUS_PEER_DOWN, /* not any more, or silent for too long: peer */
    CONSENSUS_DISTANCE,  /* how long a peer usually takes to answer: peer, round_trip_us */
    CONSENSUS_MESSAGE,   /* peer, message (verified; what it owns is consensus' from here on) */
    CONSENSUS_EVALUATED, /* what an update asked to evaluate: proof */
    CONSENSUS_METERED,   /* the link to a peer that is up may be very slow: peer */
    CONSENSUS_UNMETERED, /* not any more: peer */
    /* Live, but reached through other nodes: peer. It may precede or follow CONSENSUS_PEER_UP. */
    CONSENSUS_PEER_INDIRECT,
};

struct consensus_event {
    enum consensus_event_type type;
    int64_t now_us;     /* wall clock */
    int64_t steady_us;  /* since the machine started: a clock that nobody sets */
    int64_t resumed_us; /* by that clock: since when this node has dialed its peers without a pause */
    /* This side of a partition has no quorum, but is the majority by a witness or a taint. Its blocks say so,
     * and its writes are acknowledged once all voters of the side have them. */
    bool majority;
    struct tx *tx;       /* owned by consensus from here on, whatever the outcome */
    void *token;         /* comes back in the answer */
    bool more;           /* another submission follows at once: they go to the producer together */
    const uint8_t *peer; /* TX_KEY_SIZE bytes */
    struct message *message;
    int64_t round_trip_us;
    const uint8_t *proof; /* REGISTRY_SEED_PROOF_SIZE bytes: output and proof of a struct vdf_proof */
};

struct consensus_answer {
    void *token;
    int code;            /* 0: included and durable; else an enum err_code */
    const char *message; /* "" when included */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height;
    uint64_t rv; /* of the first output; output i has rv + i */
};

enum consensus_persist_type {
    CONSENSUS_PERSIST_BLOCK,  /* block and state: a block on top of the current chain */
    CONSENSUS_PERSIST_REWIND, /* height: the current chain ends with the block of that height again */
    CONSENSUS_PERSIST_RECORD, /* record and staged: replace the ones before; durable like a block */
};

struct consensus_persist {
    enum consensus_persist_type type;
    const struct block *block; /* first its encoding to the log, durably; then state into the store */
    struct state_update state;
    bool final;    /* the block is final at once: it will never be rewound */
    bool received; /* the block came from a peer, so others have it, whoever made it */
    uint64_t height;
    const void *record;
    size_t record_len;
    struct buf staged; /* the encoding of a block that is not applied; may be empty */
};

struct consensus_send {
    const uint8_t *to; /* TX_KEY_SIZE bytes; NULL: all connected peers */
    const void *bytes; /* an encoded message */
    size_t len;
};

/* A peer that broke the rules. */
struct consensus_blame {
    const uint8_t *peer;
    bool proof; /* beyond doubt: an invalid block, a false vote; otherwise it may be bad luck */
    const char *reason;
};

struct consensus_evaluate {
    uint8_t seed[VDF_SEED_SIZE];
    uint64_t difficulty;
};

/* All memory is the consensus manager's: valid until the next step, but persist until the step with its
 * CONSENSUS_PERSISTED or CONSENSUS_PERSIST_FAILED event begins. */
struct consensus_update {
    const struct consensus_persist *persist; /* NULL: nothing to write */
    const struct consensus_answer *answers;
    size_t answer_count;
    const struct consensus_send *sends;
    size_t send_count;
    const struct consensus_blame *blames;
    size_t blame_count;
    /* A delay function to be evaluated (vdf.h), on whatever thread has time: its result comes back as
     * CONSENSUS_EVALUATED. A later one takes the place of one that is not finished. NULL: none. */
    const struct consensus_evaluate *evaluate;
    int64_t wake_us; /* when to tick at the latest, by the clock that the core goes by; INT64_MAX: no need */
};

/* 0, or an error of the store; *out is valid in any case. */
int consensus_step(struct consensus *c, const struct consensus_event *event, struct consensus_update *out,
                   struct err *err);

/* 0 where the last step went by the wall clock. Where that is behind what a quorum has agreed on, the core
 * goes by a spare clock, which is so much ahead of the steady one. */
int64_t consensus_spare_lead_us(const struct consensus *c);

/* Transactions that wait for a block. */
size_t consensus_pending(const struct consensus *c);
bool consensus_is_persisting(const struct consensus *c);

/* The newest durable block's header, and the last finalized block's. */
const struct block_header *consensus_head(const struct consensus *c);
uint64_t consensus_final_height(const struct consensus *c);
/* A height that most peers have made final, where this node's chain lacks that block and has been left far
 * behind; else 0. */
uint64_t consensus_outrun(const struct consensus *c);
uint32_t consensus_quorum(const struct consensus *c); /* of the validators that act at the head */

/* The current chain is being exchanged for another: between a rewind and the last block of the new branch. */
bool consensus_is_switching(const struct consensus *c);

/* This node knows of blocks that it does not have: their height; 0 when it has all that it has heard of. */
uint64_t consensus_behind(const struct consensus *c);

/* Peers are connected, and each of them has said where it is: before that, consensus_behind tells little. */
bool consensus_has_heard(const struct consensus *c);

/* How a validator looks from here. */
struct consensus_validator {
    uint8_t key[TX_KEY_SIZE];
    const char *name;
    bool acting;          /* its vote counts for finality */
    bool standby;         /* it is a full member outside the committee */
    bool live;            /* connected, or this node itself */
    bool metered;         /* the link or path to it */
    bool producer;        /* of the slot at hand, as far as this node can see */
    bool equivocated;     /* it was proved to contradict itself */
    uint64_t head_height; /* the newest block that it said to have */
};
size_t consensus_validators(const struct consensus *c, struct consensus_validator *out, size_t max);

/* The newest block that a validator has acknowledged and that was on this node's branch then; 0: none. */
uint64_t consensus_common_height(const struct consensus *c, const uint8_t key[TX_KEY_SIZE]);

/* Proves that the change of the validators that is under way is final; NULL: there is none, or no proof yet.
 * Valid until the next step. */
const struct buf *consensus_certificate(const struct consensus *c);

/* The compiled RBAC policy of the head; borrowed, valid until the next step (rbac_policy_retain keeps it). */
struct rbac_policy *consensus_policy(struct consensus *c);

#endif
