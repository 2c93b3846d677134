/*
 * The state of the thread of replayer.c, which replays rolled-back transactions (orphans). All of it is
 * private to that thread, unless noted.
 *
 *   replayer.c          the thread: when it runs, and when an orphan is finished
 *   replayer_pass.c     new orphans, by a plan and in batches; replayer_round.c does one batch
 *   replayer_trial.c    one orphan: evaluates its policies, and replays it individually
 *   replayer_waiting.c  deferred orphans, and which node replays them
 */
#ifndef KATENA_MERGE_REPLAYER_THREAD_H
#define KATENA_MERGE_REPLAYER_THREAD_H

#include "base/thread.h"
#include "merge/replayer_internal.h"
#include "merge/replayer_rights.h"

#define REPLAYER_UNREPORTED_MAX 1024

/* An orphan that is not done. */
struct waiting {
    uint64_t number;
    uint8_t id[TX_ID_SIZE];
    uint8_t signer[TX_KEY_SIZE];
    uint8_t subject[HASH_SIZE]; /* the same for all that one node accepted for one object */
    uint64_t scope;             /* ledger_merge_scope */
    int64_t time_us;            /* of the transaction */
    int64_t accepted_us;        /* see struct orphan_writer */
    uint8_t after[TX_ID_SIZE];  /* the orphan that it waits for; zeros: none */
    struct rights_use rights;
    bool own, awaited;
    bool refused;     /* as it is, for what it was built on */
    bool merged;      /* a rebased form is in the chain: only what it lost may have to be told */
    int64_t since_us; /* clock_mono_us */
};

/* One that is tried at the moment. */
struct trial {
    uint64_t number;
    struct tx *tx;             /* NULL: nothing is to be done */
    int code;                  /* of the transaction as it is; 0 also when a rebased form is in the chain */
    bool indexed;              /* it was in the chain already when it was looked at again */
    bool merged;               /* see struct waiting */
    bool awaited;              /* its submitter will hear what becomes of it */
    uint8_t after[TX_ID_SIZE]; /* see struct waiting */

    /* By replayer_sort_out. */
    bool dropped; /* it is not even tried */
    bool skip_as_is;
    bool lets_go;       /* nobody replays what is left of it */
    bool tells;         /* what is lost of it is told */
    bool joins;         /* a node that was admitted on that branch: it may have to wait for others */
    bool unknown;       /* its kind is not served */
    bool goes;          /* see orphan_goes_along */
    bool term_in_draft; /* see orphan_terms_leaving */
    bool deletes;       /* others may have gone with it, … */
    bool takes;         /* … and there are some at the moment */
    uint64_t fork_rv;   /* see ledger_orphan_fork */
    struct orphan_writer writer;
    struct rights_use rights;
};

struct api_orphans {
    struct api_server *server;
    pthread_t thread;
    struct thread_owner owner;
    int64_t started_us;   /* by the wall clock */
    pthread_mutex_t lock; /* for the next three, which any thread may set */
    pthread_cond_t cond;
    bool wake, stopping;
    bool backward; /* versions would run back */

    uint64_t newest;        /* the newest number that was looked at */
    uint64_t surveyed;      /* see replayer_survey */
    uint64_t switches;      /* ledger_switches before that */
    unsigned interruptions; /* rounds in a row that a switch has cut short */
    bool cut_short;         /* the last pass ended early, and what it announced still stands */
    struct waiting *waiting;
    size_t waiting_count;
    size_t announced_count; /* of those that wait, when their scopes were last announced */
    struct draft *draft;    /* open during a look */
    struct orphan_aliases aliases;
    struct orphan_conflicts *conflicts;
    bool unreadable; /* the store did not give an orphan: it is asked again later */
    uint64_t *told;  /* orphans that are done once the conflicts are written */
    size_t told_count;
    json_t *customs; /* see orphan_misfits_note */
};

/* ---- replayer.c ---- */

bool replayer_stopping(struct api_orphans *o);
/* Nothing is decided against half a branch, nor while there are orphans that were not looked at. */
bool replayer_has_switched(const struct api_orphans *o);
/* A node may have orphans when it has only the final part of the winning branch. Replay waits here for the
 * rest, since the chain checks a step's inputs, but not what else a decision was based on. False: the thread
 * is to end, or the branch has changed. */
bool replayer_await_branch(struct api_orphans *o);
/* The caller's. NULL: it is no orphan any more, or cannot be read (unreadable). */
struct tx *replayer_read(struct api_orphans *o, uint64_t number);
void replayer_finish(struct api_orphans *o, uint64_t number);
void replayer_supersede(struct api_orphans *o, uint64_t number);
/* Finishes it; if there are more unwritten Conflicts than untold, only once those are written. */
void replayer_conclude(struct api_orphans *o, uint64_t number, size_t untold);
/* Writes the Conflicts. */
void replayer_report(struct api_orphans *o);
/* Writes again what would run back. Returns whether to come back to that soon. */
bool replayer_keep_versions(struct api_orphans *o);

/* ---- replayer_pass.c ---- */

/* All orphans that came since the last call. False: some are left. */
bool replayer_take_new(struct api_orphans *o);

/* ---- replayer_trial.c ---- */

/* What the policy of all its parts comes to. */
void replayer_sort_out(struct api_orphans *o, struct trial *trial);
/* Finishes it without a replay or a Conflict. trial->tx is NULL afterwards. */
void replayer_drop(struct api_orphans *o, struct trial *trial);
/* In its place for a superseded step of a pod, of which the merge of its Job has to know. */
void replayer_note_pod(struct api_orphans *o, uint64_t number);
/* Those whose submitter waits are left to the ledger. What it refused meanwhile is no orphan any more. */
void replayer_leave_awaited(struct api_orphans *o, struct trial *trials, size_t count);
/* Finishes one that was tried as it is, or puts it off. takes: this node replays it now, if that is needed.
 */
void replayer_resolve(struct api_orphans *o, struct trial *trial, int64_t since_us, bool takes);
void replayer_put_off_unseen(struct api_orphans *o, uint64_t number, int64_t since_us);
/* It may be put off once more. */
void replayer_try_again(struct api_orphans *o, const struct waiting *item);

/* ---- replayer_waiting.c ---- */

/* Also what another node has replayed for this one: that one may never have seen it in a block. */
bool replayer_is_own(const struct api_orphans *o, const struct trial *trial);
/* As it is, or in a rebased form. */
bool replayer_is_included(struct api_orphans *o, const uint8_t id[TX_ID_SIZE]);
/* An orphan that may still come into the chain: not looked at yet, or put off. */
bool replayer_is_to_come(struct api_orphans *o, const uint8_t id[TX_ID_SIZE]);
/* Whether it has to wait for one that it is built on, or for an earlier change of its node to the same
 * object. They set trial->after. */
bool replayer_depends(struct api_orphans *o, struct trial *trial);
bool replayer_overtakes(struct api_orphans *o, struct trial *trial);
/* Whether it has to follow an earlier one that is put off (rights_must_follow). */
bool replayer_awaits_rights(struct api_orphans *o, const struct trial *trial);
void replayer_put_off(struct api_orphans *o, const struct trial *trial, int64_t since_us);

enum turn { TURN_LATER, TURN_NOW, TURN_DONE };
/* Whether this node is to do what has fallen to a node for so long. */
enum turn replayer_turn(struct api_orphans *o, const uint8_t key[TX_KEY_SIZE], int64_t age_us);
bool replayer_is_live_peer(struct api_orphans *o, const uint8_t key[TX_KEY_SIZE]);
/* A node that the chain does not know (any more) can sign nothing: its registration may be among the orphans
 * of others. */
bool replayer_may_sign(struct api_orphans *o);

/* Tries those whose turn has come. */
void replayer_look_again(struct api_orphans *o);
/* Announces the scopes in a buffer of uint64_t, to which it adds those of this node's orphans that wait. */
void replayer_announce(struct api_orphans *o, struct buf *scopes);

#endif
