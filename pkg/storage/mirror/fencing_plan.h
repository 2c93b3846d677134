/*
 * The state machine of one replica of a mirrored volume (docs/internals/mirrored-volumes.md). Pure.
 *
 * DRBD suspends a primary that loses its peer. Two rules then keep every acknowledged write:
 *
 *   - A primary writes alone only with a grant: its own change of the record to "not in sync" has been
 *     committed, and it has not proposed "in sync" since.
 *   - A secondary takes over only by a change of a record that says "in sync".
 *
 * Both are compare-and-swaps of one record, so at most one succeeds. Time only decides who tries first.
 *
 * DRBD does not suspend for a failed disk, and that disk may return after a boot with no trace of its
 * failure. So a replica that was attached anew does not trust "in sync" until DRBD has compared it with the
 * other one, or that is gone, which is a second failure.
 *
 * A replica that has taken over does not connect until it has been mounted. Until then it has acknowledged
 * nothing and overwritten nothing, so it can return the volume to the former primary.
 */
#ifndef KATENA_MIRROR_FENCING_PLAN_H
#define KATENA_MIRROR_FENCING_PLAN_H

#include "mirror/drbd_status.h"

struct fencing_view {
    /* The record, as this node sees it. */
    bool is_primary, in_sync;
    bool committed;    /* that version is final */
    bool promoted;     /* the primary has reported that it writes */
    bool needs_resync; /* or that its disk is inconsistent */
    bool started;      /* pods may have the volume */
    bool forced;       /* the secondary is to take over although it is connected */

    bool may_propose; /* a change could be committed now, and none of this node is pending */
    bool granted;

    struct drbd_status drbd;
    bool has_peer;     /* the record says how to reach it */
    bool same_peer;    /* DRBD is set up for that one */
    bool peer_is_late; /* there has been no connection for the failover time */
    bool peer_is_gone; /* nor for the time that a boot may take */
    bool defers; /* it is unverified, and its peer has had little time to be promoted since they connected */
    bool has_last_data; /* nothing better than this replica is to be had, whatever its state */
    bool mounted;
    bool never_mounted;    /* since it has taken over */
    bool mount_has_failed; /* repeatedly */
    bool peer_is_intact;   /* it is the former primary, and reports that it still has its replica */
    bool leaving;          /* no container has the volume, and it is to move or the host shuts down */
    bool halting;          /* the host shuts down */
};

enum fencing_step {
    FENCING_IDLE,
    FENCING_AWAIT, /* a commit, for which there is no event */

    /* Changes of the record. */
    FENCING_PROPOSE_ALONE,    /* by the primary: not in sync */
    FENCING_PROPOSE_IN_SYNC,  /* by the primary */
    FENCING_PROPOSE_TAKEOVER, /* by the secondary: it is the primary, not in sync */
    FENCING_PROPOSE_RETURN,   /* by the primary: the former one is the primary again, not in sync */
    FENCING_PROPOSE_WITHDRAW, /* by the secondary: not in sync */

    FENCING_ATTACH,
    FENCING_RESET, /* takes the resource down, to attach it again */
    FENCING_CONNECT,
    FENCING_CONNECT_DISCARDING, /* where both replicas have changed, this one is overwritten */
    FENCING_DISCONNECT,
    FENCING_PROMOTE,
    FENCING_RESUME,
    FENCING_MOUNT,
    FENCING_RELEASE, /* unmounts and demotes */
    FENCING_DEPOSE,  /* kills the containers, fails their pending I/O, and then does that */
};

enum fencing_step fencing_next(const struct fencing_view *v);

#endif
