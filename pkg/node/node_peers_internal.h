/*
 * The internals of node_peers: node_peers.c connects peers and ledger and keeps the list of members,
 * node_catch_up.c waits until the node has caught up, node_denial.c detects that it is no longer a member.
 *
 * Locks: target_lock is held while a callback of the peer manager forwards something, and taken for writing
 * by attach and detach; members_lock guards the list of validators. A block callback, which may run under
 * target_lock, takes only wake_lock.
 */
#ifndef KATENA_NODE_PEERS_INTERNAL_H
#define KATENA_NODE_PEERS_INTERNAL_H

#include "base/buf.h"
#include "ledger/sync.h"
#include "node/node_clone.h"
#include "node/node_peers.h"
#include "peer/frame.h"

#include <pthread.h>

/* A peer that is connected, and, while there is no ledger, where it last said to be. */
struct connected {
    uint8_t key[TX_KEY_SIZE];
    struct buf status, have;
    uint64_t bytes_in; /* when it last counted as sending */
};

/* Refusals of one kind that have followed each other closely. Monotonic; since_us 0: there are none. */
struct refusal_streak {
    int64_t since_us, last_us;
};

struct node_peers {
    struct node_peers_options options;
    struct peers *peers;
    uint8_t own_key[TX_KEY_SIZE];
    struct ledger *clocked; /* the attached one, for its own thread, which takes no lock */
    _Atomic bool gossips;   /* the cluster uses the overlay */

    pthread_rwlock_t target_lock;
    struct ledger *ledger;
    struct ledger_sync *sync;
    struct connected connected[REGISTRY_MAX]; /* changed by the peer manager's thread only */
    size_t connected_count;
    struct buf
        indirect;     /* the keys of the peers that are live without a connection; changed like `connected` */
    char reason[128]; /* why it refused another one last; the peer manager's thread's */

    json_t *avoided; /* as in struct partition_record, when that was last read; likewise */

    pthread_mutex_t members_lock;
    struct registry_validator *members; /* as of the chain; before there is one, of the record */
    size_t member_count;
    uint32_t level; /* of the cluster, as of the chain (validator/upgrade.h) */
    bool was_member;
    bool outdated;    /* the thread's: as in ledger_set_outdated */
    bool outgrown;    /* the thread's: the cluster's level is beyond this program */
    int64_t retry_us; /* the thread's, monotonic: when to try the remedy for a failed or damaged store; 0:
                         none waits */

    pthread_mutex_t wake_lock;
    pthread_cond_t wake;
    bool changed;                   /* the chain has other validators' objects: members are out of date */
    bool look;                      /* something else to look at */
    bool damaged;                   /* the state on the disk */
    struct refusal_streak removals; /* others say that they have removed this node */
    struct refusal_streak outdated_refusals; /* members refuse it, because they lack its admission */
    struct refusal_streak objections;        /* strangers say that this node lacks theirs */
    struct clone_refusals clones;
    bool stopping;
    pthread_t thread;
    bool thread_runs;
    _Atomic int64_t told_us;
    uint64_t told_height;
    int64_t stalled_us; /* waited since something was fetched */
    size_t had;
    _Atomic bool has_marks, marks_changed; /* of metered links */
};

/* The list of members as the chain has it now. Both locks are held, target_lock for reading at least. */
void node_peers_reload(struct node_peers *p);

/* Who of the members has this key; members_lock is held. NULL: nobody. */
const struct registry_validator *node_peers_find(const struct node_peers *p, const uint8_t *key);

/* Puts into p->reason why a node that is no member is refused; target_lock is held. */
void node_peers_word_denial(struct node_peers *p);

/* Whether a member has to wait, since this node was shut down while it was out of service (struct
 * partition_record). The first is called at the start, the second on the peer manager's thread. */
void node_peers_load_avoided(struct node_peers *p);
bool node_peers_avoids(struct node_peers *p, const char *name);

/* Before these replace p->members: notes in the record whether one is missing. Locks as for
 * node_peers_reload. */
void node_peers_date_removals(struct node_peers *p, const struct registry_validator *members, size_t count);

/* The peer manager's callbacks `denied` and `other_chain`. */
const char *node_peers_on_denied(void *arg, const uint8_t key[TX_KEY_SIZE], const char *reason);
void node_peers_on_other_chain(void *arg, const char *name);

/* On the members' thread: sets the ledger to outdated while only servers that it does not know reach it. */
void node_peers_follow_objections(struct node_peers *p);

/* Whether this node is alone and hears from others that it is no member: just now, or for some seconds
 * already. */
enum node_denial { DENIAL_NONE, DENIAL_HEARD, DENIAL_LASTS };
enum node_denial node_peers_denial(struct node_peers *p);

/* Whether peers refuse this node because another machine has its key. */
enum clone_verdict node_peers_clone_verdict(struct node_peers *p);

/* Has the members' thread look at things; changed: the members are out of date. */
void node_peers_wake(struct node_peers *p, bool changed);

/* A frame to a peer, for struct ledger_sync_options. */
void node_peers_send_sync(void *arg, const uint8_t *key, const void *bytes, size_t len);

/* ---- node_metered.c ---- */

/* Reads the marks; no lock is held. */
void node_metered_apply(struct node_peers *p);
/* A block has changed an object. */
void node_metered_note(struct node_peers *p, const struct state_object *object);
/* After ledger_peer_up; target_lock is held. */
void node_metered_peer_up(struct node_peers *p, const uint8_t key[TX_KEY_SIZE]);
/* For the peer manager. */
void node_metered_on_change(void *arg, const uint8_t key[TX_KEY_SIZE], bool metered);
size_t node_metered_segment_end(const struct frame *message, size_t offset);

#endif
