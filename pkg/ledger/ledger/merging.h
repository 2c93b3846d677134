/*
 * Announces what a merge is about to change, on this node and on its peers. A node that replays rolled-back
 * transactions (orphans) announces their scopes; components wait only for these scopes (client/merge_gate.h).
 * An announcement expires unless it is repeated, so nobody waits long for a node that is lost or makes no
 * progress.
 *
 * A scope is a namespace, or the name of a cluster-scoped object. Threads: any.
 */
#ifndef KATENA_LEDGER_MERGING_H
#define KATENA_LEDGER_MERGING_H

#include "ledger/ledger.h"

#define LEDGER_MERGE_LEASE_US (8 * 1000 * 1000) /* an announcement holds for so long */
#define LEDGER_MERGE_SCOPES_MAX 4096            /* more are announced as "everything" */

uint64_t ledger_merge_scope(const char *name);

/* These scopes, in any order and with duplicates, are what this node still has to merge; count 0: nothing. */
void ledger_merge_announce(struct ledger *ledger, const uint64_t *scopes, size_t count);
/* The merge is making progress: the announcement and the hold of a switch are extended. Cheap. */
void ledger_merge_progress(struct ledger *ledger);
/* While the merge is stalled, as by a full disk, both calls above extend nothing. */
void ledger_merge_stall(struct ledger *ledger, bool stalled);

/* Whether a merge on any node may still change something in the scope; NULL: in any. */
bool ledger_merge_touches(struct ledger *ledger, const char *scope);
/* A number that grows with each sign of a merge on any node. */
int64_t ledger_merge_activity(struct ledger *ledger);
/* Whether that node has announced anything. */
bool ledger_peer_merges(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);
/* Whether this node is switching branches or has orphans, and makes progress with that. */
bool ledger_is_merging(struct ledger *ledger);
/* When this node last left a branch, by ledger_clock_us; 0: not since it started. */
int64_t ledger_rewound_us(struct ledger *ledger);

/* From now on, a reorg that has changed objects of a kind is published only after a review, in which the
 * caller may correct what subscribers would otherwise see. kind is static; NULL ends it. The wait is bounded
 * like that for the replay. review_due, after LEDGER_EVENT_REVIEW: what to pass to review_done; 0: nothing.
 */
void ledger_review_reorgs(struct ledger *ledger, const struct resource_key *kind);
uint64_t ledger_review_due(struct ledger *ledger);
void ledger_review_done(struct ledger *ledger, uint64_t branch);

/* As ledger_orphan_done, for an orphan that is not replayed because its own branch has undone it. */
int ledger_orphan_superseded(struct ledger *ledger, uint64_t number, struct err *err);

/* As ledger_history, but an object that changed several times in one block is given once, and one that the
 * block created and deleted not at all. */
int ledger_history_folded(struct ledger *ledger, uint64_t since, uint64_t until, ledger_change_fn fn,
                          void *arg, struct err *err);

#endif
