/*
 * Declarations shared by the source files of the consensus manager.
 *
 *   consensus.c             lifecycle, the dispatch of a step, the next wake-up
 *   consensus_clock.c       a clock that is temporarily hours ahead
 *   consensus_slow_clock.c  a clock that is behind the time that a quorum has agreed on
 *   consensus_out.c         an update's answers, messages and fault reports; who waits for an answer
 *   consensus_inflight.c    the disk write in flight, and the head that results from it
 *   consensus_chain.c       the block tree, bodies of other branches, the choice of the next write
 *   consensus_produce.c     the producer schedule, handover, block production
 *   consensus_stage.c       staged blocks: which one is voted for, and when it is applied or given up
 *   consensus_contact.c     whether this node is cut off; transactions that wait until that is known
 *   consensus_distance.c    which voters are too far from a quorum to produce
 *   consensus_forward.c     forwarding transactions to the producer, and its rejections
 *   consensus_votes.c       attestations, checkpoint votes, finalization, certificates
 *   consensus_pace.c        when this node votes, and in which round; the quorum RTT
 *   consensus_changes.c     certificates, validator set changes
 *   consensus_screen.c      checks of validator changes in blocks that are not validated yet
 *   consensus_committee.c   ballots for the next change of the committee
 *   consensus_shares.c      aggregate certificates for many validators
 *   consensus_seed.c        the seeds of epochs
 *   consensus_record.c      the voting state that must survive a restart
 *   consensus_recovery.c    when a node that has lost that state votes again
 *   consensus_sync.c        fetching missing data from peers, and serving their requests
 *   consensus_gossip.c      what differs when messages travel over the overlay
 *   consensus_lag.c         detection of nodes that are far behind
 *   consensus_invariant.c   the invariants that are asserted after each step
 *   consensus_validators.c  known nodes, the registry at the head, the sets at the blocks of the tree
 *
 * A node is identified by its place, an index that is local to this process. While this node is the only
 * active validator and has no peer, the tree does not exist, and a step costs only as much as building a
 * block.
 */
#ifndef KATENA_CONSENSUS_INTERNAL_H
#define KATENA_CONSENSUS_INTERNAL_H

#include "chain/bytemap.h"
#include "consensus/consensus.h"
#include "consensus/contact.h"
#include "consensus/finality.h"
#include "consensus/fork_choice.h"
#include "consensus/membership.h"
#include "consensus/round.h"
#include "factory/factory.h"
#include "pending/pending.h"
#include "validator/committee.h"
#include "validator/registry.h"
#include "validator/validator.h"

#define NODES_MAX 2048 /* known in the life of this process */
#define NO_NODE UINT32_MAX
#define SETS_MAX 65536               /* of validators, in the tree */
#define BODIES_BYTES_MAX (64u << 20) /* of blocks that are not on the current chain */
#define REJECTED_MAX 64              /* invalid blocks that are remembered */
#define PROPOSALS_MAX 16             /* of a producer that are compared for contradictions */
#define ATTESTATION_ROUNDS 16        /* an attestation counts that long */
#define ROUNDS_AHEAD 256             /* votes of rounds further ahead of our clock are dropped */
#define SKEW_US 10000000    /* rounds are begun with those of others whose clocks are so much ahead */
#define ROUNDS_RESERVED 8   /* in which a node that crashed and starts again does not attest */
#define ROUNDS_STALLED 4800 /* see pace_is_stalled */
#define ROUNDS_KEPT 64      /* votes without a quorum are kept that long */
#define VOTES_MAX 4096
#define VOTES_OPEN_MAX (2 * (ROUNDS_AHEAD + ROUNDS_KEPT)) /* of one voter, after the justified round */
#define STAGED_MAX 8                                      /* staged blocks that are followed at a time */
#define QUORUM_PATIENCE_US 3000000   /* a write waits that long for a quorum that is connected */
#define SHARES_KEPT 4                /* of each validator, by round */
#define HELD_MAX 1024                /* rejections that wait for a block */
#define FORWARD_BYTES_MAX (8u << 20) /* of transactions handed over in one step */
#define SEND_BLOCKS_MAX 64           /* in answer to one question */
#define SEND_BYTES_MAX (4u << 20)
#define FUTURE_US 10000000 /* a block from further ahead is not looked at */
#define BATCH_US 5000      /* a block waits that long at most for the one before to be safe */
#define SILENT_US 32000000 /* a producer that let its turn pass is passed over that long */
#define HAVE_BLOCKS 4      /* whoever is not concerned hears of so many together that they are durable here */
#define READY_BLOCKS 16    /* who is further behind makes no blocks */
#define RECENT_US 2000000  /* a head that young means that its producer is at work */
#define ASK_US 1500000     /* a peer that was asked has that long to answer */
#define ASK_LATER_US 50000 /* an announced block has that long to come by itself */
#define LOST_US 200000     /* but for so long after its maker went down it is asked for at once */
#define MISSING_US 3000000 /* a body that was asked for has that long to come */
#define UNAVAILABLE_US 5000000  /* a branch whose bodies nobody sends is left alone that long */
#define DISTANCE_MAX_US 4000000 /* a longer round trip makes nobody wait longer */
#define RETRY_US 1000000        /* after a failure of the disk */

/* ---- the validators at a block ---- */

struct member {
    uint32_t place;
    enum registry_phase phase;
    enum registry_seat seat;
    char name[REGISTRY_NAME_MAX];
    uint8_t bls_key[BLS_KEY_SIZE]; /* as the block claims; zeros: unknown */
};

/* Validators that are Acting and Standby are only counted, so that the size of a set, and of the vote record,
 * depends on the committee and not on the cluster. */
struct member_set {
    struct membership acting;
    uint32_t standby;
    size_t count;
    struct member members[];
};

/* ---- who is known ---- */

/* What the draw of the committee needs to know of a node. */
struct traits {
    int64_t since_us; /* when it last became reachable or unreachable */
    uint64_t node_rv; /* of the Node that zone and metered are from; 0: there is none */
    uint64_t zone;
    bool metered, stuck;
    /* When it was first and last asked for its head, and what was final the last time; 0: never. */
    int64_t first_asked_us, asked_us;
    uint64_t asked_height;
};

struct node {
    uint8_t key[TX_KEY_SIZE];
    bool registered, standby; /* at the head; the second: with the seat Standby */
    uint32_t introduced_by;   /* the sender of the block that named it, plus one; 0 once it is registered */
    uint8_t bls_key[BLS_KEY_SIZE]; /* from a block that is known to be valid; zeros: unknown */
    struct traits traits;
    bool up;
    bool indirect; /* up, without a connection: it does not report its head */
    bool equivocated;
    struct vote cast[2];    /* its last attestation and checkpoint vote, as it sent them on this connection */
    int64_t distance_us;    /* its usual round trip; 0: not worth mentioning */
    uint32_t quorum_rtt_us; /* as it has announced it */
    bool metered;           /* the link to it */
    bool caught_up;         /* since it has connected, was stuck, or fell far behind what is final */
    uint64_t voted_round;   /* the latest in which it has voted for a checkpoint */
    int64_t agreed_us, lead_us; /* as in struct spare, by its word alone */
    /* The newest block that it said to have, and how far its chain is ours. */
    uint64_t have_height, common_height;
    uint8_t have[HASH_SIZE];
    bool have_known;
    struct checkpoint final; /* as it said last */
    uint64_t final_height;
    uint64_t justified_round;
    bool has_reported;       /* those, since this node started */
    bool recovered_from;     /* see consensus_recovery.c */
    uint64_t overdue_height; /* a write waited in vain for its copy of that block */
    uint64_t told_height;    /* of the newest block that it was told this node has */
    int64_t unknown_since_us;
    int64_t silent_until_us; /* it did not produce when it was its turn */
    int64_t lags_since_us;   /* it lacks many blocks of this chain; 0: it does not */
    /* A question under way. */
    int64_t asked_until_us;
    int64_t avoid_until_us;         /* it could not answer */
    int64_t lacks_until_us;         /* it had not the bodies that were asked for */
    uint8_t newest[HASH_SIZE];      /* of the blocks that it sent */
    bool progress;                  /* it sent one since it was asked */
    bool lacked;                    /* its last answer: what follows is pruned */
    uint32_t brought;               /* new ones since then */
    uint64_t answered_height;       /* of the last block of the newest answer to its GET_CHAIN */
    uint64_t status_round;          /* in which it was told that this node is behind */
    bool attests_late;              /* its latest attestation was read long after its round */
    struct vote attestation;        /* the newest; kind 0: none */
    struct vote_share *shares;      /* SHARES_KEPT; NULL: it has sent none */
    bool shares_refused;            /* one was wrong */
    struct buf proof;               /* that it contradicted itself, as an encoded message */
    struct block_header *proposals; /* a ring of the newest */
    uint32_t proposal_next, proposal_count;
};

/* ---- what is on its way to the disk ---- */

struct flight {
    struct state_snapshot *snapshot;
    struct state_view *view;
    struct validator *validator;
    struct factory_batch batch; /* of an own block; of a received one only the block */
    struct consensus_persist persist;
    struct buf record;
    uint32_t from; /* who sent the block; NO_NODE: it is our own */
};

struct body {
    struct block *block;
    uint32_t from;
};

/* ---- answers that wait ---- */

struct waiting {
    void *token;
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height, rv;
    int64_t since_us;
    enum tx_staging staged; /* the block of that height must be final */
    int code;               /* of a staged one that this block has rejected */
    struct tx *rejected;    /* owned: a copy of that one, if it is to be tried again after a reorg */
    char *text;             /* owned */
};

/* A second submission of the same transaction. */
struct alias {
    void *token;
    uint8_t tx_id[TX_ID_SIZE];
};

/* A transaction that came to this node and was for the producer, who was another one. */
#define PASSED_MAX MESSAGE_HASHES_MAX
struct passed {
    uint32_t origin;
    uint32_t to; /* the node whose rejection is returned to the origin; NO_NODE: none */
    uint8_t tx_id[TX_ID_SIZE];
};

/* A rejection whose block is not here yet. */
struct held {
    uint8_t tx_id[TX_ID_SIZE];
    int code;
    char *text;
    uint64_t height;
    uint8_t hash[HASH_SIZE];
};

/* How things stood at this node's newest vote for a checkpoint. */
struct pace {
    uint64_t cast_in;       /* the round of the clock; 0: there was none in this life */
    uint64_t finalized;     /* the round of that checkpoint */
    uint32_t set;           /* at its target */
    int64_t grace_until_us; /* votes are waited for that long; 0: no quorum has spoken yet */
};

/* A staged block above the finalized one. */
struct staged {
    uint8_t hash[HASH_SIZE];
    int64_t since_us;  /* it is in the tree */
    int64_t resend_us; /* when to send it to the voters that have not voted for it */
    bool own, expired;
    bool shared; /* with the voters of a side that has no quorum */
};

struct stage {
    struct staged blocks[STAGED_MAX]; /* in the order of their arrival */
    size_t count;
    struct flight *prepared; /* one of them, validated on the head; NULL: none */
    struct block *stored;    /* the record's, while its parent is unknown; NULL: none */
    int64_t ended_us;        /* when production last had to wait for one */
    int64_t failed_us;       /* when one last expired; 0: a block has become final since */
};

/* All times are those of the steady clock. */
struct contact_state {
    int64_t steady_us, resumed_us; /* of the step at hand */
    int64_t deadline_us;           /* consensus_contact_deadline_us */
    int64_t lost_us;               /* when this node last lost a quorum; 0: it has had none to lose */
    int64_t distance_us;           /* consensus_contact_distance_us */
    bool has_changed;              /* that deadline, since the waiting answers were last looked at */
    struct pending *deferred;
    int64_t again_us;      /* when those are submitted again */
    int64_t deferring_us;  /* since when some have been deferred while nothing became final; 0: none */
    uint64_t final_height; /* at the last step */
};

/* The clock that stands in for one that is behind the chain. */
struct spare {
    int64_t agreed_us; /* others have justified a checkpoint of that time */
    int64_t lead_us;   /* of the steady clock; 0: the wall clock will do */
};

struct seating {
    struct committee settings; /* at the head */
    bool in_use;               /* committee_is_in_use */
    int64_t due_us;            /* when to plan; 0: not before something changes */
    uint8_t tx_id[TX_ID_SIZE]; /* of this node's newest ballot or change of a seat */
};

struct spread {
    uint64_t final_height;     /* that was acted on */
    int64_t waiting_us;        /* since when finality has made no progress; 0: it need not */
    uint32_t repair_doublings; /* of the pause between two repairs */
    int64_t block_us;          /* when a new block last arrived, or a voter named one */
    int64_t resent_us;
    uint32_t resends; /* in a row */
    bool detour_due;  /* for the transactions that are forwarded next */
};

struct consensus {
    struct consensus_settings settings;
    struct validator_chain chain;
    const struct state_store_ops *ops;
    const struct consensus_chain_ops *chain_ops;
    void *store;
    uint8_t secret_key[64];
    int64_t now_us;    /* of the step at hand */
    bool majority;     /* likewise: see struct consensus_event */
    int64_t others_us; /* another one's clock has come that far */
    struct spare spare;

    /* The head and what is derived from it. */
    struct block_header genesis, head;
    struct lthash state_hash;
    struct rbac_policy *policy;
    struct registry_validator *registry;
    size_t registry_count;
    uint32_t *places;                        /* of the registry's validators */
    const struct registry_validator *change; /* see pending_change */
    struct seating seating;
    struct registry_seed seed;
    bool has_seed; /* as an object */
    uint32_t head_set;
    uint32_t level; /* the feature level */
    bool alone;     /* this node is the whole set */

    struct node *nodes;
    uint32_t node_count, self, peers_up;
    uint16_t nodes_by_key[2 * NODES_MAX]; /* a hash table of places plus one; 0: free */
    uint16_t direct[NODES_MAX]; /* the places of the nodes that are up and not indirect, ascending */
    uint32_t direct_count;
    struct spread spread;
    struct member_set **sets;
    uint32_t set_count;

    /* The tree; NULL while the head is final and nobody asked. */
    struct fork_choice *tree;
    struct finality *finality;
    uint64_t final_height;
    uint8_t final_hash[HASH_SIZE];
    bool head_stale; /* the choice may have changed */
    bool settle_due; /* votes wait for blocks */
    bool advancing;  /* towards a block that is chosen already */
    bool switching;
    uint8_t target[HASH_SIZE]; /* of the switch */
    uint64_t fork_height;      /* of the last switch, … */
    uint32_t fork_switches;    /* … how many there were at that height, … */
    int64_t switch_due_us;     /* … and when a further one may begin; 0: none waits */
    uint8_t avoided[HASH_SIZE];
    int64_t avoided_until_us;
    uint8_t missing[HASH_SIZE]; /* a body that was asked for */
    int64_t missing_since_us;
    /* The newest question about a chain, and to whom; NO_NODE: all of the answers has come. */
    uint8_t asked[MESSAGE_LOCATOR_MAX][HASH_SIZE];
    size_t asked_count;
    uint32_t asked_of;
    int64_t lost_us; /* when who makes blocks went down last; 0: never */
    int64_t retry_us;
    struct body *bodies;
    size_t body_count, body_cap, body_bytes;
    struct bytemap bodies_by_hash;
    uint8_t rejected[REJECTED_MAX][HASH_SIZE];
    uint32_t rejected_next;

    /* Producing. */
    struct pending *pending;
    uint32_t order[REGISTRY_MAX]; /* places of nodes, of order_slot */
    uint32_t order_count;
    uint64_t order_slot;
    bool order_valid;
    uint32_t producer; /* to whom transactions go */
    bool forward_due;
    struct passed passed[PASSED_MAX]; /* a ring: the newest transactions that were not kept here */
    size_t passed_count, passed_next;
    struct unblocking *unblocking; /* see forward_unblocking */
    uint64_t made_slot;
    uint32_t made_number;
    uint64_t ahead_slot; /* the latest slot of a block of ours, and its greatest number there */
    uint32_t ahead_number;
    uint64_t granted_slot, taken_slot, yielded_slot;
    int64_t take_until_us;
    uint32_t yielded_to, handover_to;
    uint64_t handover_slot; /* to be told to handover_to after the block in flight */
    bool handover_known;    /* of taken_slot */
    uint64_t handover_height;
    uint8_t handover[HASH_SIZE];

    /* Voting. */
    struct voter voter;
    struct pace pace;
    struct stage stage;
    struct contact_state contact;
    int64_t
        fine_since_us; /* the time of the block with PROGRAM_LEVEL_STAGED; INT64_MAX: the chain has none */
    uint64_t started_round; /* no vote up to it: a disk that came from a backup has an old lock */
    struct {
        bool done, heard;
        uint64_t justified; /* the latest round that a peer has reported */
        int64_t since_us;   /* when the last peer came */
        bool lost;          /* consensus_is_recovering */
        uint64_t round;     /* of the clock: the latest in which a lost vote can have been cast */
    } recovery;             /* see has_recovered */
    bool may_vote;          /* the justified checkpoint is one that others know */
    bool record_due, record_in_flight_votes;
    int64_t record_us; /* when a record becomes due, unless one is written before; 0: never */
    bool record_last;  /* the last flight was a record */
    uint64_t round;    /* the latest that was begun; others may have begun it first */
    uint64_t seen_round, middle_round;
    uint64_t repeated_round, repeated_count; /* of saying again what may have been lost */
    /* Up to which round this node may attest, as far as a crash is concerned: what was said in these before
     * is not said again. The record in flight reserves more. */
    uint64_t attest_from, attest_until, record_reserves;
    bool attest_due;
    uint64_t attested_round; /* of the latest attestation that this process has signed */
    uint64_t rounds_in_vain; /* in a row, see pace_is_stalled */
    int64_t round_began_us;
    struct vote *votes; /* for checkpoints, that may still matter */
    size_t vote_count, vote_cap;
    struct buf certificate; /* that certified_hash is final */
    uint8_t certified[HASH_SIZE];
    uint64_t certified_height;
    int64_t certified_time_us;
    uint64_t change_slot; /* in which a transaction was made of it, and which */
    uint8_t change_tx[TX_ID_SIZE];
    bool was_registered; /* this node, at some head */
    bool liar_due;       /* somebody contradicted himself and is a validator still */
    uint64_t liar_sent_rv;

    /* The next epoch's seed. */
    int64_t used_us;                  /* time of the newest block that somebody needed */
    uint64_t seen_epoch, seen_height; /* the current seed, and the head when this node first had it */
    struct consensus_evaluate evaluate;
    uint64_t evaluating; /* the epoch; 0: none */

    struct flight *flight;   /* being persisted */
    struct flight *finished; /* freed at the next step */

    struct waiting *waiting;
    size_t waiting_count, waiting_cap;
    struct block *answered_block; /* see answer_block; NULL: none */
    struct alias *aliases;
    size_t alias_count, alias_cap;
    struct held *held;
    size_t held_count;

    /* The update of this step. */
    struct consensus_update *out;
    struct consensus_answer *answers;
    size_t answer_count, answer_cap;
    struct consensus_send *sends;
    size_t send_count, send_cap;
    struct consensus_blame *blames;
    size_t blame_count;
    void **garbage; /* freed at the next step */
    size_t garbage_count, garbage_cap;
};

/* ---- consensus_clock.c ---- */

/* The time of a new step. */
void clock_follow(struct consensus *c, int64_t now_us);
/* Another one has said something of that time, or has a block of it. */
void clock_heard(struct consensus *c, int64_t time_us);
/* Whether that was about as late as a round; true of who needs no others. */
bool clock_is_shared(const struct consensus *c, uint64_t round);

/* ---- consensus_slow_clock.c ---- */

/* The time that a step goes by: the event's, unless that is too early for the chain. */
int64_t spare_time_us(struct consensus *c, const struct consensus_event *event);

/* ---- consensus_out.c ---- */

/* Who waits for the answer about a transaction. */
struct submitter {
    void *token;
    const uint8_t *tx_id;
    enum tx_staging staged;
    const struct tx *tx; /* NULL: it is in a block */
};

static inline struct submitter submitter_of(const struct pending_item *item)
{
    return (struct submitter){item->token, item->tx->id, item->tx->staged, item->tx};
}

void out_begin(struct consensus *c);
void out_free(struct consensus *c);
/* Keeps memory until the next step begins. */
const void *out_keep(struct consensus *c, void *memory);
/* to NO_NODE: to all. Nothing is sent while nobody is connected. */
void out_send(struct consensus *c, uint32_t to, const struct message *message);
void out_send_encoded(struct consensus *c, uint32_t to, const struct buf *message);
void out_blame(struct consensus *c, uint32_t node, bool proof, const char *reason);
void answer_rejected(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE], int code,
                     const char *message);
/* Answers as included, at once or when the block is safe. */
void answer_included(struct consensus *c, const struct submitter *to, uint64_t height, uint64_t rv);
/* The same for what may be in the chain already; false: it is not. */
bool answer_if_in_chain(struct consensus *c, const struct submitter *to);
/* Answers with a producer's verdict, unless the transaction is in the chain. The head must have the block by
 * which the producer has judged. */
void answer_verdict(struct consensus *c, const struct submitter *to, int code, const char *text);
/* The chain's block at a height, borrowed until the next call or the end of the step; NULL: it cannot be
 * read. It is kept while transactions are pending, since a merge submits hundreds that are in one block. */
const struct block *answer_block(struct consensus *c, uint64_t height, struct err *err);
void answer_block_drop(struct consensus *c);
void answer_alias(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE]);
/* Up to where the chain is on the disk of this node and, while another validator keeps up, of another one. */
uint64_t answers_safe_height(const struct consensus *c);
/* Answers what has become safe. */
void answers_release(struct consensus *c);
/* When the oldest answer has waited too long; INT64_MAX: that needs no wake-up. */
int64_t answers_wake(const struct consensus *c);

/* ---- consensus_inflight.c ---- */

struct flight *flight_begin(struct consensus *c, int64_t time_us);
void flight_free(struct consensus *c, struct flight *f);
void flight_depart_block(struct consensus *c, struct flight *f);
void flight_depart_rewind(struct consensus *c, uint64_t height);
/* While blocks are being left, what is in them is neither in the chain nor out of it. */
bool flight_is_rewind(const struct consensus *c);
/* Whether the rewind in flight removes the block of that height. */
bool flight_reverts(const struct consensus *c, uint64_t height);
void flight_depart_record(struct consensus *c);
int flight_persisted(struct consensus *c, struct err *err);
int flight_failed(struct consensus *c, struct err *err);
/* Frees the flight of a block that was built or validated, but is not written. Its body is kept, and the
 * transactions of an own one are pending again. */
void flight_put_back(struct consensus *c, struct flight *f);
/* A transaction that this node has checked, to be submitted again; NULL: it cannot be decoded. */
struct tx *submission_copy(const struct tx *tx, enum tx_staging staged);
/* Makes a finished flight of a batch that gave no block. */
void flight_abandon(struct consensus *c, struct flight *f);

/* ---- consensus_chain.c ---- */

struct fork_block fork_block_of(const struct block_header *header, uint32_t set);
void tree_new(struct consensus *c, const struct fork_block *root);
void tree_ensure(struct consensus *c);
void tree_drop(struct consensus *c);
/* The root becomes a new head that is final at once. */
void tree_final_at_once(struct consensus *c);
void tree_add_head(struct consensus *c);
/* A block that came from a peer. Takes it. */
void tree_receive(struct consensus *c, struct block *block, uint32_t from);
/* A staged block may become the head. It need not be in the tree. */
void tree_release(struct consensus *c, const uint8_t hash[HASH_SIZE]);
/* Validates a child of the head whose body is here. *out is its flight; NULL: it is invalid, or an error. */
int tree_validate(struct consensus *c, const struct fork_node *next, struct flight **out, struct err *err);
/* The root moves to what the votes made final. */
void tree_finalized(struct consensus *c);
const struct fork_node *tree_head(const struct consensus *c);
struct block *body_take(struct consensus *c, const uint8_t hash[HASH_SIZE], uint32_t *from);
void body_put(struct consensus *c, struct block *block, uint32_t from);
const struct block *body_find(const struct consensus *c, const uint8_t hash[HASH_SIZE]);
bool block_is_rejected(const struct consensus *c, const uint8_t hash[HASH_SIZE]);
/* The body that was asked for is not waited for any more. */
void missing_forget(struct consensus *c);
/* Whether a block is on the current chain; true of the head. */
bool chain_has(const struct consensus *c, uint64_t height, const uint8_t hash[HASH_SIZE]);
/* Asks for the next block of the best branch, or for a rewind to it, when nothing is on its way. */
int chain_advance(struct consensus *c, struct err *err);
bool chain_is_active(const struct consensus *c); /* there is something that is not final */

/* ---- consensus_stage.c ---- */

/* A withheld block has entered the tree. */
void stage_note(struct consensus *c, const struct block_header *header, bool own);
/* Keeps the flight of a staged block that this node has just built, and adds the block to the tree. */
void stage_own(struct consensus *c, struct flight *f);
/* Follows the tree and the clock, and validates the candidate. */
int stage_act(struct consensus *c, struct err *err);
/* The withheld block that votes are cast for now; NULL: none. */
const struct fork_node *stage_candidate(const struct consensus *c);
/* Whether this node may vote for a withheld block: it has the body, and knows that to be valid. */
bool stage_is_checked(const struct consensus *c, const struct fork_node *node);
/* Until when no block is produced, since the candidate may still become final; 0: there is none. */
int64_t stage_held_until(const struct consensus *c);
/* Whether a staged block that is produced now can become final. */
bool stage_is_possible(const struct consensus *c);
/* Whether this node's side stands for a quorum, which it does not have. */
bool stage_is_waived(const struct consensus *c);
/* The flight of that block if it is validated; else NULL, and that of another block is put back. */
struct flight *stage_take(struct consensus *c, const uint8_t hash[HASH_SIZE]);
/* The newest staged block at or after start; NULL: none. */
const struct fork_node *stage_newest(const struct consensus *c, const struct fork_node *start);
/* Whether the transaction is in a staged block after the head, which may still become final. */
bool stage_has_tx(const struct consensus *c, const uint8_t tx_id[TX_ID_SIZE]);
/* The block that goes with the vote record; NULL: none. */
const struct block *stage_to_record(const struct consensus *c);
void stage_peer_up(struct consensus *c);
void stage_clock_ran_back(struct consensus *c);

/* ---- consensus_contact.c ---- */

/* Derives the contact from the peers and the time. */
void contact_follow(struct consensus *c);
/* The same; then submits or refuses the deferred transactions that are due. */
void contact_act(struct consensus *c);
int64_t contact_wake(const struct consensus *c);
/* Whether this node goes on without a quorum. */
bool contact_is_alone(const struct consensus *c);
/* Takes the transaction of an item that could not be staged, if it may wait. */
bool contact_defer(struct consensus *c, const struct pending_item *item);
/* How long such a transaction waits for a connected quorum. */
int64_t contact_patience_us(const struct consensus *c);

/* ---- consensus_distance.c ---- */

void distance_act(struct consensus *c);
void distance_peer_up(struct consensus *c, uint32_t node);
void receive_distance(struct consensus *c, uint32_t from, const struct message *message);
/* Whether a live voter reaches a quorum in less than half of that node's time. */
bool node_is_distant(const struct consensus *c, uint32_t node);

/* ---- consensus_screen.c ---- */

enum screening { SCREEN_PASSED, SCREEN_INVALID, SCREEN_UNDECIDED };

/* Whether a peer's block may enter the tree. *set is that of its parent, and becomes its own if it passes. */
enum screening screen_block(struct consensus *c, const struct block *block, uint32_t from, uint32_t *set);

/* ---- consensus_produce.c ---- */

int produce(struct consensus *c, struct err *err);
/* When a block may be made; INT64_MAX: not before something happens. */
int64_t produce_at(struct consensus *c);
/* After a block that changes the registry: reads that; the order of the block's slot stays. */
void order_reload(struct consensus *c, const struct block *block);
uint32_t producer_of(struct consensus *c, uint64_t slot);
void producer_update(struct consensus *c);
void receive_take(struct consensus *c, uint32_t from, const struct message *message);
void receive_handover(struct consensus *c, uint32_t from, const struct message *message);
void handover_send(struct consensus *c);

/* ---- consensus_forward.c ---- */

/* Takes a transaction of this node's clients. more: as in struct consensus_event. */
void submit_own(struct consensus *c, struct tx *tx, void *token, bool more);
void forward_pending(struct consensus *c);
/* When this node becomes the producer. */
void passed_recall(struct consensus *c);
void receive_txs(struct consensus *c, uint32_t from, struct message *message);
void receive_again(struct consensus *c, uint32_t from, const struct message *message);
void receive_reject(struct consensus *c, uint32_t from, struct message *message);
void reject_send(struct consensus *c, uint32_t to, const uint8_t tx_id[TX_ID_SIZE], int code,
                 const char *text);
/* Answers all that waits when this node was removed from the validators. */
void pending_refuse(struct consensus *c);
/* Defers all that asks to be staged, or answers it with CONSENSUS_UNCONFIRMED. */
void pending_refuse_staged(struct consensus *c);
void held_release(struct consensus *c);
/* The changes of the recent blocks up to the head, for the check of late copies; NULL on a node that has
 * always been alone. */
struct unblocking *forward_unblocking(struct consensus *c);

/* ---- consensus_votes.c ---- */

uint64_t round_at(const struct consensus *c, int64_t time_us);
/* The round of the clock in which a checkpoint's round lies. */
uint64_t round_of_clock(const struct consensus *c, uint64_t round);
/* The round of the checkpoint that all nodes derive from a block that is final without votes. */
uint64_t round_derived(const struct consensus *c, int64_t block_us);
/* Rounds that clocks may be apart. */
uint64_t rounds_of_skew(const struct consensus *c);
void votes_act(struct consensus *c);
void votes_recorded(struct consensus *c); /* the record is durable */
void votes_settle(struct consensus *c);   /* blocks were added to the tree */
void votes_forget(struct consensus *c);
/* In a new tree: liars count for nobody, and for finality, where some are reckoned with, for everything. */
void votes_of_liars(struct consensus *c);
void proofs_send(struct consensus *c, uint32_t to);
/* One that this node knew before it started. */
void proof_load(struct consensus *c, const struct message *proof);
void receive_votes(struct consensus *c, uint32_t from, const struct message *message);
void receive_proof(struct consensus *c, uint32_t from, const struct message *message);
void proposal_note(struct consensus *c, const struct block_header *header);
/* All that the other needs to come to the same checkpoints; or only what it may have missed lately. */
void votes_send(struct consensus *c, uint32_t to, bool all);
/* How many of a set's validators may be Byzantine. */
uint32_t liars_tolerated(const struct consensus *c);
/* Keeps a vote that is new; one that contradicts another of its voter is a proof. */
bool vote_store(struct consensus *c, const struct vote *vote);
const struct membership *votes_members_at(void *arg, const struct fork_block *block);

/* ---- consensus_pace.c ---- */

/* Asks for the lock of a checkpoint vote, when one is due. */
void pace_vote(struct consensus *c);
void pace_note_status(struct consensus *c, const struct message *status);
/* Whether blocks have waited for ROUNDS_STALLED rounds, in which nothing became final and no quorum was
 * connected. That may last for a year, and nothing is pruned meanwhile: so the node writes little by itself.
 */
bool pace_is_stalled(const struct consensus *c);
bool pace_quorum_is_live(const struct consensus *c);
/* Those that are connected, and can store blocks. */
uint32_t pace_live_voters(const struct consensus *c);
void pace_round_began(struct consensus *c);
/* After how many rounds to repeat oneself: the further the votes are behind the clock, the more. */
uint64_t pace_beat(const struct consensus *c);
/* The least that a quorum of these numbers does not exceed; of fewer, the greatest. Sorts them. */
uint64_t pace_least_of_quorum(const struct consensus *c, uint64_t *numbers, uint32_t count);
/* The round trip within which a quorum is, or all who are connected if they are fewer. */
int64_t pace_distance_us(const struct consensus *c);

/* ---- consensus_changes.c ---- */

/* Whether two checkpoint votes say the same. */
bool vote_same_statement(const struct vote *a, const struct vote *b);
/* A block became final, by votes that are still here. */
void change_finalized(struct consensus *c);
/* A checkpoint vote came, and was counted. */
void change_voted(struct consensus *c, const struct vote *vote);
/* The change of the validators that is under way; NULL: none. */
const struct registry_validator *pending_change(const struct consensus *c);
/* A change of the validators waits for a certificate that nobody could make yet; or it has one, who is to
 * come has come, and somebody has to put it in. */
bool change_waits(const struct consensus *c);
bool change_is_due(const struct consensus *c);
/* Puts it into pending, when this node is the producer. */
void change_certify(struct consensus *c);
/* Makes a validator leave that was proved to contradict itself. */
void liar_expel(struct consensus *c);
/* Signs a transaction of this node's own, and lets it wait for a block. Takes it. tx_id may be NULL. */
void own_submit(struct consensus *c, struct tx *tx, uint8_t tx_id[TX_ID_SIZE]);

/* ---- consensus_committee.c ---- */

/* After the registry was read; after a block has become the head; after a node has come or gone. */
void seating_reload(struct consensus *c, struct state_snapshot *snapshot);
void seating_note_block(struct consensus *c, const struct block *block);
void seating_note_peer(struct consensus *c, uint32_t node);
void seating_act(struct consensus *c);
int64_t seating_wake(const struct consensus *c);

/* ---- consensus_shares.c ---- */

/* Sends this node's share in a certificate, beside its vote, where one is needed. */
void share_send(struct consensus *c, const struct vote *vote);
void receive_share(struct consensus *c, uint32_t from, const struct message *message);

/* ---- consensus_seed.c ---- */

void seed_ask(struct consensus *c);
void seed_evaluated(struct consensus *c, const uint8_t *proof);

/* ---- consensus_record.c ---- */

void record_encode(struct consensus *c, struct buf *out);
void record_derive(struct consensus *c);
int record_load(struct consensus *c, const void *bytes, size_t len, struct err *err);

/* ---- consensus_recovery.c ---- */

void recovery_act(struct consensus *c);

/* ---- consensus_sync.c ---- */

void sync_peer_up(struct consensus *c, uint32_t node);
void sync_status(struct consensus *c, uint32_t to);
/* Tells those who wait for it that the head, block, is durable here; sync_have_rest tells the others. */
void sync_have(struct consensus *c, const struct block *block);
void sync_have_rest(struct consensus *c);
void sync_peer_down(struct consensus *c, uint32_t node);
void sync_rewound(struct consensus *c);
void sync_note_have(struct consensus *c, uint32_t node, uint64_t height, const uint8_t hash[HASH_SIZE],
                    bool ask_now);
void sync_ask_chain(struct consensus *c, uint32_t node);
void sync_ask_blocks(struct consensus *c, const struct fork_node *last, uint8_t (*hashes)[HASH_SIZE],
                     size_t count);
void sync_tick(struct consensus *c);
int64_t sync_wake(const struct consensus *c);
bool sync_is_behind(const struct consensus *c, uint64_t blocks);
/* A peer has sent a block that was not known. */
void sync_brought(struct consensus *c, uint32_t node);
void sync_head_changed(struct consensus *c);
void receive_end(struct consensus *c, uint32_t from, const struct message *message);
void receive_have(struct consensus *c, uint32_t from, const struct message *message);
void receive_status(struct consensus *c, uint32_t from, const struct message *message);
void receive_lack(struct consensus *c, uint32_t from, const struct message *message);
void answer_chain(struct consensus *c, uint32_t to, const struct message *message);
void answer_blocks(struct consensus *c, uint32_t to, const struct message *message);

/* ---- consensus_gossip.c ---- */

bool spread_is_on(const struct consensus *c);
void spread_set_direct(struct consensus *c, uint32_t node, bool direct);
int64_t spread_distance_us(const struct consensus *c, uint32_t node); /* estimated, for an indirect node */
bool spread_has_terms(const struct consensus *c);
/* The slots of a term have the same order of producers. In a full mesh, each slot is a term. */
uint64_t spread_term(const struct consensus *c, uint64_t slot);
int64_t spread_handover_us(const struct consensus *c); /* how long to wait for one; 0: as in a full mesh */
int64_t spread_turns_begin_us(const struct consensus *c, int64_t pending_since_us);
bool spread_backs_off(const struct consensus *c); /* from forwarding to each new producer */
void spread_detour(struct consensus *c, struct tx **txs, size_t count); /* after forwarding them */
void spread_note_votes(struct consensus *c, uint32_t from, const struct message *message);
void spread_act(struct consensus *c);
void spread_repair(struct consensus *c); /* in the middle of an active round */

/* ---- consensus_lag.c ---- */

void lag_note(const struct consensus *c, struct node *n);
/* Whether a peer has reported a head that is far behind this node's. */
bool lag_is_catching_up(const struct consensus *c, const struct node *n);
/* Whether a validator does not catch up at the pace at which blocks are made. */
bool lag_has_straggler(const struct consensus *c);

/* ---- consensus_invariant.c ---- */

/* Aborts unless the core's state is consistent. Takes one pass over the nodes and one lookup in the tree. */
void invariant_assert(const struct consensus *c);

/* ---- consensus_validators.c ---- */

/* NO_NODE: unknown, or no room for another. */
uint32_t node_find(const struct consensus *c, const uint8_t key[TX_KEY_SIZE]);
uint32_t node_ensure(struct consensus *c, const uint8_t key[TX_KEY_SIZE]);
/* Reads the registry and the seed at the head. */
void registry_reload(struct consensus *c);
void seed_reload(struct consensus *c);
/* After a block has become the head. */
void level_follow(struct consensus *c, const struct block *block);
/* Whether it changes a validator or the committee's settings; and whether those, the seed or a ballot. */
bool block_changes_members(const struct block *block);
bool block_changes_registry(const struct block *block);
/* The set after a block from the one before it. */
uint32_t set_after(struct consensus *c, uint32_t before, const struct block *block);
uint32_t set_add(struct consensus *c, const struct member *members, size_t count, uint32_t standby);
/* The one validator of a set; NO_NODE: there are several. */
uint32_t set_sole(const struct consensus *c, uint32_t set);
/* NULL: it is no member, or one that is only counted. */
const struct member *set_find(const struct consensus *c, uint32_t set, uint32_t node);
bool node_votes(const struct consensus *c, uint32_t node); /* at the head */
/* Registered at the head and connected, or this node. */
bool node_is_live(const struct consensus *c, uint32_t node);
/* Live, not stuck, distant or far behind, and not silent when it was its turn: it can make blocks. */
bool node_is_ready(const struct consensus *c, uint32_t node);
/* The link to it is; for an indirect node, all links of this one are. */
bool node_is_metered(const struct consensus *c, uint32_t node);
bool node_is_registered(const struct consensus *c, uint32_t node);

#endif
