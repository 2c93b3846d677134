/*
 * Declarations shared by the files of the ledger.
 *
 *   ledger.c           opening, closing, small helpers
 *   ledger_core.c      which thread has the core, the event queue, timers
 *   ledger_clock.c     the time that is passed to the core
 *   ledger_submit.c    submissions and the callers that wait for them
 *   ledger_peers.c     peers and their messages
 *   ledger_write.c     persisting what the core asks for, and publishing it to subscribers
 *   ledger_versions.c  resourceVersions that must not go backwards in a reorg
 *   ledger_shown.c     the position that lists must not fall behind, its file, and the file of the marks
 *   ledger_status.c    the status of transactions and of the chain
 *   ledger_members.c   which validators are live, and the assignment of work to them
 *   ledger_quorum.c    whether a quorum is reachable, and has a transaction
 *   ledger_registry.c  the validators' objects
 *   ledger_history.c   watch history
 *   ledger_behind.c    whether this node can still catch up with its peers
 *   ledger_diverged.c  peers whose final blocks conflict with those of this node
 *   ledger_stuck.c     a node whose disk accepts no blocks, or stalls
 *   ledger_merging.c   what merges are about to change, on this node and on peers
 *   read_barrier.c     requests that wait for the writes which other servers have acknowledged
 *   shortcut*.c        a snapshot instead of many blocks over a metered link
 *   sync_*.c           snapshots for and from other nodes
 */
#ifndef KATENA_LEDGER_INTERNAL_H
#define KATENA_LEDGER_INTERNAL_H

#include "base/watchdog.h"
#include "blockstore/blockstore.h"
#include "consensus/consensus.h"
#include "ledger/coalescer.h"
#include "ledger/known_signed.h"
#include "ledger/contact.h"
#include "ledger/ledger.h"
#include "ledger/marks.h"
#include "ledger/node_key.h"
#include "ledger/quorum.h"
#include "ledger/shortcut_internal.h"
#include "ledger/tx_memory.h"
#include "ledger/vdf_worker.h"
#include "ledger/sync_frame.h"
#include "ledger/versions.h"
#include "validator/registry.h"
#include "validator/rotation.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

enum work_type {
    WORK_SUBMIT,
    WORK_PEER_UP,
    WORK_PEER_INDIRECT,
    WORK_PEER_DOWN,
    WORK_PEER_STUCK,
    WORK_PEER_FOLLOWS,
    WORK_PEER_MERGING,
    WORK_DISTANCE,
    WORK_METERED,
    WORK_UNMETERED,
    WORK_ADVICE,
    WORK_FINAL,
    WORK_MESSAGE,
    WORK_EVALUATED,
    WORK_TICK,
    WORK_CALL
};

/* Something for whoever has the core. A submission lives until it is answered. */
struct work {
    enum work_type type;
    struct work *next; /* in the queue */
    struct tx *tx;
    uint8_t id[TX_ID_SIZE]; /* of the submission: its tx is the core's */
    ledger_done_fn done;    /* NULL: it was answered, but the core has it still */
    void *arg;
    bool replay;                /* takes the place of another transaction */
    int64_t staged_us;          /* monotonic: when it got TX_STAGED_OR_ALONE with a quorum; 0: it did not */
    bool again;                 /* an orphan as it is */
    uint64_t orphan;            /* its block was abandoned before it was answered: its number as an orphan */
    struct work *older, *newer; /* submissions that are not answered */
    uint8_t peer[TX_KEY_SIZE];
    int64_t round_trip_us;
    struct message *message;
    size_t bytes; /* of the message */
    struct buf advice;
    struct sync_final final;
    uint8_t *proof;
    void (*call)(struct ledger *ledger, void *arg);
};

struct subscriber {
    ledger_block_fn fn;
    void *arg;
    struct subscriber *next;
};

struct event_subscriber {
    ledger_event_fn fn;
    void *arg;
    struct event_subscriber *next;
};

/* An answer that waits until subscribers know of what it speaks of. */
struct held_answer {
    struct work *submission;
    struct ledger_result result;
    char *message;
    struct held_answer *next;
};

/* From the first block that is abandoned until subscribers are told. */
struct hold {
    struct coalescer *fold;      /* NULL: nothing is held */
    int64_t begun_us, latest_us; /* monotonic; told by the latter in any case */
    bool switched;               /* the new branch is whole */
    bool moved;                  /* it has come nearer to its end since the last look */
    int64_t answers_us;          /* when answers go out, told or not */
    bool answers_go;
    uint64_t number;        /* 0: nothing is held */
    size_t unsettled;       /* orphans of this switch */
    uint64_t fork_rv;       /* the newest position that all branches have */
    uint64_t fork_height;   /* of its block */
    bool searched;          /* orphans are waited for no longer: what runs back is written again */
    uint64_t review_height; /* the review waits for the blocks that were known after the replay; 0: not yet */
    struct held_answer *first, **last;
};

struct final_waiter {
    uint8_t id[TX_ID_SIZE];
    int64_t deadline_us; /* monotonic */
    ledger_final_fn fn;
    void *arg;
    struct final_waiter *next;
};

struct member {
    uint8_t key[TX_KEY_SIZE];
    char *name;  /* NULL: it is not registered */
    char *kinds; /* that its program serves beside those of the first release (validator/program.h) */
    size_t kind_count;
    bool busy; /* with a long merge: others do its work */
};

/* resourceVersions of blocks that were abandoned lately. */
#define ABANDONED_MAX 64

/* Blocks are no further ahead of the clock; what is, comes from a clock that was hours off. */
#define LEDGER_AHEAD_MAX_US (10 * 1000 * 1000)
struct abandoned {
    uint64_t after, until;
    uint64_t orphan; /* the number of the newest one that came of it */
};

struct ledger_staging {
    ledger_staging_fn fn;
    void *arg;
};

/* Times are monotonic. */
struct ledger_contact {
    _Atomic int64_t attached_us; /* when the peers were attached, or else the ledger was opened */
    _Atomic int64_t deadline_us, distance_us; /* the core's, as of its last step */
    _Atomic int64_t cut_off_us;               /* when it was last seen to be cut off; 0: never */

    /* Belong to the owner of the core. */
    enum contact announced; /* to subscribers */
    struct ledger_staging staging;
};

struct ledger_merging;
struct read_barriers;
struct sync_frame;
struct sync_server;

struct ledger {
    struct blockstore *store;
    uint8_t chain_id[TX_ID_SIZE];
    bool aggregates; /* BLOCK_AGGREGATES */
    bool byzantine;  /* BLOCK_BYZANTINE */
    uint8_t secret_key[NODE_KEY_SIZE];
    struct tx_memory *memory;
    struct known_signed *known_batches, *known_votes;
    atomic_bool has_peers;
    struct sync_server *sync_server;
    struct ledger_merging *merging;
    struct read_barriers *barriers;
    struct vdf_worker *vdf;
    struct ledger_contact contact;

    /* Guards what follows; held for moments only, never during a step or a callback. */
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct work *first, **last;
    size_t queued_bytes;
    bool in_round; /* some thread has the core */
    bool stopping;
    struct watchdog_probe probe;
    struct rbac_policy *policy; /* of the head; a reference */
    struct ledger_state state;  /* as of the last round or new head, without hashes */
    struct block_header head;
    int64_t deadline_us;     /* monotonic: when the ledger's thread has something to do; INT64_MAX: never */
    int64_t asleep_until_us; /* INT64_MIN: it is awake */
    struct abandoned abandoned[ABANDONED_MAX]; /* ring */
    size_t abandoned_count;                    /* ever */

    /* Belongs to the owner of the core. */
    struct consensus *core;
    int64_t core_wake_us;               /* by ledger_clock_us */
    struct work *unanswered;            /* the newest */
    struct confirmation *confirmations; /* that wait: ledger_quorum.c */
    struct hold hold;
    uint64_t holds;            /* ever */
    uint64_t undone_rv;        /* the head before the rewind at hand */
    _Atomic uint64_t told_rv;  /* of the head that subscribers know */
    uint64_t finalized_height; /* that the store knows */
    bool members_changed, orphans_new, backward_said;
    uint32_t returning_voters; /* at the last LEDGER_EVENT_MEMBERS */
    struct program *program;   /* what this node says of its own; NULL: nothing yet */
    bool unsaid;               /* that could not be written: it is said again after the next block */
    struct shortcut shortcut;
    int64_t lacked_us; /* monotonic: since when peers lack what follows on lacked_height; 0: they do not */
    uint64_t lacked_height;
    uint64_t shared_height;    /* up to where, above what is final, their chains are the same; 0: not known */
    uint64_t orphan_newest;    /* number */
    unsigned failing;          /* FAILING_*: the writes that the disk refuses */
    bool stuck_said;           /* to the peers, as the members were last refreshed */
    struct buf stuck_peers;    /* the keys of those who have said so */
    bool any_busy;             /* among the members */
    struct buf diverged_peers; /* the keys of the connected ones with another history */
    atomic_bool has_diverged_peers;

    /* Held by the core's thread while the marks or what the hold knows change, and by others who read it. */
    pthread_mutex_t told_lock;
    _Atomic bool keeps_versions, versions_later;
    const struct resource_key *_Atomic reviewed_kind; /* ledger_review_reorgs */
    _Atomic uint64_t review_due, review_done;         /* by ledger_branch */
    struct marks marks;
    _Atomic bool has_marks;
    _Atomic int64_t marks_until_us;   /* monotonic: reads wait for them no longer, unless they get on */
    _Atomic uint64_t placings;        /* that were announced */
    _Atomic uint64_t newest_placing;  /* of any mark: that number, or the next */
    _Atomic uint64_t cleared_placing; /* the same, when the marks were last forgotten */
    _Atomic uint64_t unordered_branch, early_branch;
    _Atomic uint64_t shown_rv, short_fork_rv;
    _Atomic int64_t shown_until_us; /* monotonic */
    char *dir, *shown_path, *marks_path, *forks_path;

    _Atomic int64_t newest_us;     /* of all positions that anybody was told */
    _Atomic int64_t ahead_us;      /* the core's clock, of this machine's */
    _Atomic int64_t spare_lead_us; /* consensus_spare_lead_us */
    bool only_member;              /* the core's thread's */
    _Atomic uint64_t branch;
    _Atomic uint64_t final_height;
    _Atomic uint64_t outrun_height; /* consensus_outrun, as of the last round */
    _Atomic uint64_t top_height;    /* of all blocks that the core has made or was given */
    _Atomic bool majority;          /* ledger_set_majority */
    _Atomic bool needs_snapshot;
    _Atomic bool leaving;           /* nobody waits for its answers any more */
    _Atomic int64_t stuck_until_us; /* monotonic; see struct ledger_state */
    _Atomic bool switching;         /* between a rewind and the last block of the new branch */
    pthread_cond_t switched;        /* with lock: it is over */

    /* Held while the peers are told about the disk, so that they hear it in order. */
    pthread_mutex_t stuck_lock;
    _Atomic int64_t
        stall_at_us;      /* monotonic: when the write in progress counts as stalled; 0: there is none */
    _Atomic bool stalled; /* from then until the node has caught up with its queue */
    int64_t stall_said_us;
    atomic_bool recovering; /* consensus_is_recovering */

    pthread_rwlock_t ops_lock; /* held for reading while peers are called */
    const struct ledger_peer_ops *ops;
    struct ledger_peer_ops ops_copy;

    uint8_t stamp_secret[ROTATION_SECRET_SIZE]; /* see stamp.h */
    _Atomic uint32_t stamp_generation;

    pthread_rwlock_t subscribers_lock;
    struct subscriber *subscribers;
    struct event_subscriber *event_subscribers;

    pthread_mutex_t finals_lock;
    struct final_waiter *finals;
    _Atomic size_t final_count;
    _Atomic int64_t final_deadline_us; /* the earliest; may be earlier than that */

    pthread_rwlock_t members_lock;
    struct ledger_reach reach;
    atomic_bool removed;              /* see LEDGER_REMOVED */
    atomic_bool outdated;             /* ledger_set_outdated */
    char divergence[ERR_MESSAGE_MAX]; /* ledger_note_divergence, and when that expires */
    int64_t divergence_until_us;
    uint64_t voters_digest; /* changes with the set of voters */
    struct member *members; /* live ones, this node included */
    _Atomic size_t member_count;
    _Atomic int64_t last_return_us;  /* returns.h */
    size_t kinds_most;               /* the most kinds that any of them serves */
    atomic_bool controllers_unknown; /* to some node: see ledger_controllers_known */
    atomic_bool has_first_release;   /* there, or away */
    _Atomic uint32_t level;          /* of the cluster */
    _Atomic uint32_t lowest_level;   /* that any member has run */

    pthread_t thread;
    bool thread_started;
};

/* ledger_clock.c */
int64_t ledger_wall_us(const struct ledger *ledger); /* what the core is told */
/* Takes over the clock by which the core has made a step. */
void ledger_clock_stepped(struct ledger *ledger);
/* Sets it by the head, where this node is the only member. */
void ledger_clock_follow(struct ledger *ledger, int64_t head_time_us);

/* ledger_contact.c; any thread. As in struct consensus_event; and consensus_contact_deadline_us, but also
 * after a pause that the core has not noticed yet. */
int64_t ledger_resumed_us(struct ledger *ledger);
int64_t ledger_contact_deadline_us(struct ledger *ledger);
/* The caller has the core. publish returns whether the contact has changed; wake when it will by itself. */
bool ledger_contact_publish(struct ledger *ledger);
int64_t ledger_contact_wake_us(const struct ledger *ledger);
void ledger_contact_stage(struct ledger *ledger, struct work *submission);
/* Whether a quorum may have included the submission before this node was cut off, so that a rejection by this
 * side proves nothing. */
bool ledger_contact_is_in_doubt(struct ledger *ledger, const struct work *submission);

/* ledger_core.c */
int ledger_core_start(struct ledger *ledger, struct err *err);
void ledger_core_stop(struct ledger *ledger);
/* The ledger's thread looks at its deadlines again. */
void ledger_nudge(struct ledger *ledger);
/* The core makes a step soon. Any thread, also in a callback. */
void ledger_wake_core(struct ledger *ledger);
/* Leaves work, or a list of it, to who has the core, or to the ledger's thread. */
void ledger_enqueue(struct ledger *ledger, struct work *list);
/* Does a round with the work on this thread when the core is free, or leaves it to who has it. */
void ledger_give(struct ledger *ledger, struct work *work);

/* ledger_submit.c. Runs call with the core, on this thread or another one, and waits for it. Not from a
 * callback. */
void ledger_call(struct ledger *ledger, void (*call)(struct ledger *ledger, void *arg), void *arg);

/* ledger_peers.c; any thread. The core has, or is about to get, a block of that height. */
void ledger_note_height(struct ledger *ledger, uint64_t height);

/* chain_ops.c */
const struct consensus_chain_ops *ledger_chain_ops(void);
int ledger_place_of_tx(void *store, const uint8_t id[TX_ID_SIZE], uint64_t *height, uint32_t *index,
                       struct err *err);

/* ledger_write.c; the caller has the core. */
bool ledger_write(struct ledger *ledger, const struct consensus_persist *persist);
void ledger_write_init(struct ledger *ledger);
/* Whether the object says who belongs to the cluster, or what they can. */
bool ledger_is_about_members(const struct resource_key *key);
/* Finds the orphans that were not there before. */
void ledger_note_orphans(struct ledger *ledger);
/* Whether the store still has to be told that blocks are final. */
void ledger_write_final(struct ledger *ledger, uint64_t final_height);
/* Tells subscribers of a switch when it is time; always: even if it is not. Returns when to ask again. */
int64_t ledger_hold_check(struct ledger *ledger, int64_t now_us, bool always);
void ledger_answer(struct ledger *ledger, const struct consensus_answer *answer);
/* The answer of what will not be included by this process. */
void ledger_answer_stopping(struct ledger *ledger, struct work *submission);
/* On a chain that no other node goes on from, and on a disk that takes no blocks, nothing is ever answered:
 * what waits is, now, and what comes is refused (true). */
void ledger_answer_all(struct ledger *ledger);
bool ledger_refuse(struct ledger *ledger, struct work *submission);
bool ledger_is_stuck(struct ledger *ledger);
void ledger_emit(struct ledger *ledger, enum ledger_event event);

/* ledger_versions.c; the caller has the core. What the marks have to know: a change that a rewind undoes, an
 * orphan that is new or found at the start, and a block that is written. */
void ledger_mark_undone(struct ledger *ledger, const struct state_change *change);
void ledger_mark_orphan(struct ledger *ledger, const struct tx *tx);
void ledger_mark_block(struct ledger *ledger, const struct block *block);
void ledger_orphan_settled(struct ledger *ledger, const uint8_t id[TX_ID_SIZE]);
bool ledger_hold_has_orphan(const struct ledger *ledger, const uint8_t id[TX_ID_SIZE]);
/* Brings their standing up to date, and forgets them when all are in place. */
void ledger_review_marks(struct ledger *ledger);
/* At the end of a round, when the policy is that of the head: tells of marks whose changes have come back. */
void ledger_announce_placing(struct ledger *ledger);
/* Whether there is something to be written again now, and somebody who does. */
bool ledger_any_backward(const struct ledger *ledger);
/* ledger_review.c: for a hold whose replay is over. Asks for the review when that is due. */
bool ledger_awaits_review(struct ledger *ledger);

/* ledger_shown.c. What was seen while the clock was hours ahead is beyond any block that is made now. */
uint64_t ledger_reachable_rv(const struct ledger *ledger);
/* The head has some more time to get beyond what was shown. */
void ledger_shown_renew(struct ledger *ledger);
/* The caller has the core. At the start, with the marks; before a rewind; after it; when no marks are left;
 * whether something has to be written for the position. */
void ledger_shown_load(struct ledger *ledger);
void ledger_shown_note(struct ledger *ledger);
void ledger_shown_save_marks(struct ledger *ledger);
void ledger_shown_drop_marks(struct ledger *ledger);
bool ledger_head_is_backward(const struct ledger *ledger);

/* ledger_status.c */
/* Calls those who wait for blocks that are final, and those whose time is over. */
void ledger_finals_check(struct ledger *ledger, int64_t now_us);
/* A transaction was rejected. */
/* Returns whether anybody waited for it. */
bool ledger_finals_reject(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], int code, const char *message);
void ledger_finals_end(struct ledger *ledger);

/* ledger_history.c */
/* Where the branches of the stored orphans forked, from before a restart. After ledger_note_orphans. */
void ledger_load_forks(struct ledger *ledger);
/* Before a rewind, so that a crash leaves no orphans without their fork. */
void ledger_save_next_fork(const struct ledger *ledger, uint64_t fork_rv);
void ledger_note_abandoned(struct ledger *ledger, const struct abandoned *abandoned);

/* ledger_behind.c; the caller has the core. A message that has come. */
void ledger_note_lack(struct ledger *ledger, const struct message *message);
void ledger_require_snapshot(struct ledger *ledger);
/* When the ledger closes for a snapshot: what is not final becomes orphans, which outlive the store. */
void ledger_leave_behind(struct ledger *ledger);

/* ledger_peers.c */
void ledger_peer_stuck(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool stuck);
void ledger_peer_merging(struct ledger *ledger);
void ledger_peer_final(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const struct sync_final *final);
void ledger_peer_advice(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len);

/* ledger_merging.c */
struct ledger_merging *ledger_merging_new(void);
void ledger_merging_free(struct ledger_merging *merging);
/* The caller has the core. Before a rewind; when a switch has made progress, or there are new orphans. */
void ledger_merging_rewind(struct ledger *ledger);
void ledger_merging_expect(struct ledger *ledger);
/* Whether ledger_merge_progress was called since this was last asked. */
bool ledger_merging_progressed(struct ledger *ledger);
void ledger_merging_receive(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const uint8_t *bytes,
                            size_t len);
/* For a transaction whose signer is not connected, before its block can be read; and when a member connects.
 */
void ledger_merging_relayed(struct ledger *ledger, const struct block *block, const struct tx *tx);
void ledger_merging_connected(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* If the peer is, *until_us (monotonic) is lowered to when that expires. */
bool ledger_merging_is_busy(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], int64_t *until_us);

/* ledger_diverged.c; the caller has the core. Starts a comparison with a peer. */
void ledger_diverged_ask(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* Returns whether the peer's final block has just shown that it has diverged. */
bool ledger_diverged_compare(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE],
                             const struct sync_final *theirs);
bool ledger_peer_has_diverged(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* Its connection has ended. */
void ledger_diverged_forget(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);

/* ledger_stuck.c; any thread. Tells the peers if a write has stalled. */
void ledger_stall_check(struct ledger *ledger);
/* The caller has the core. Around a write that should take less than limit_us. */
void ledger_write_begin(struct ledger *ledger, int64_t limit_us);
void ledger_write_end(struct ledger *ledger);
/* When the events of a round are handled. Returns whether a stall is over. */
bool ledger_stall_end(struct ledger *ledger, int64_t round_begun_us);
/* Before the first step, and after the events of each round. end returns whether a recovery is over. */
void ledger_recovery_begin(struct ledger *ledger);
bool ledger_recovery_end(struct ledger *ledger);
void ledger_stuck_say(struct ledger *ledger); /* how things stand */
enum { FAILING_CHAIN = 1, FAILING_VOTES = 2 };
void ledger_set_failing(struct ledger *ledger, unsigned failing);
void ledger_stuck_note(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool stuck);
bool ledger_peer_is_stuck(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* Whether it is there, and can work. */
bool ledger_counts_as_live(const struct ledger *ledger, const struct consensus_validator *validator);

/* ledger_members.c; the caller has the core. */
void ledger_members_refresh(struct ledger *ledger);
/* For messages; valid until the next refresh. */
const char *ledger_member_name(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* Notes which members are busy. Returns when to ask again, on the monotonic clock. */
int64_t ledger_members_check_busy(struct ledger *ledger);
void ledger_members_free(struct ledger *ledger);

/* ledger_quorum.c; the caller has the core. check returns when to look again (monotonic). */
void ledger_reach_refresh(struct ledger *ledger);
int64_t ledger_confirmations_check(struct ledger *ledger);
void ledger_confirmations_end(struct ledger *ledger);

/* ledger_registry.c; the caller has the core. Says in the chain what this node's program can, unless self,
 * its object, says so. */
void ledger_repeat_program(struct ledger *ledger, const struct registry_validator *self);

/* read_barrier.c. Those who still wait pass when it is freed. */
struct read_barriers *read_barriers_new(struct ledger *ledger);
void read_barriers_free(struct read_barriers *barriers);
/* The caller has the core. follow_head: when requests can see the head, and before peers hear of it. */
void read_barriers_follow_voters(struct ledger *ledger);
void read_barriers_follow_head(struct ledger *ledger);
void read_barriers_follow_contact(struct ledger *ledger);
/* A GET_HEAD or a HEAD; any thread. */
void read_barriers_receive(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE],
                           const struct sync_frame *frame);

/* sync_server.c */
struct sync_server *sync_server_new(struct ledger *ledger);
void sync_server_free(struct sync_server *server);

#endif
