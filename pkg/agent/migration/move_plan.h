/*
 * The state machine of a live migration: how two nodes hand a pod over (docs/workloads/live-migration.md).
 * Pure.
 *
 * The chain cannot decide who may run the pod, because each side of a partition has its own branch. So the
 * two nodes agree directly: each persists its state on disk, and reads the other's. The node that has the pod
 * numbers the migration attempts.
 *
 *     source   Here  Offered          Saving  Saved                      Given            Clearing  Away
 *     target   Away    Preparing  Ready          Received  Restored         Waking  Here
 *
 * With memory pre-copy, the source goes from Offered to Ahead, and enters Saving only after the target has
 * gone from Ready to Primed. The pod runs meanwhile.
 *
 * Before Given, the source may take the pod back on its own (Returning). After Given, it may do so only when
 * the target has given up (Clearing), which the target may do until Waking. A node never gets the pod because
 * the other does not respond.
 */
#ifndef KATENA_MIGRATION_MOVE_PLAN_H
#define KATENA_MIGRATION_MOVE_PLAN_H

#include <stdbool.h>
#include <stdint.h>

enum move_state {
    MOVE_AWAY, /* this node must not run the pod, whatever the API says */
    MOVE_HERE, /* it runs the pod, whatever the API says */
    MOVE_OFFERED,
    MOVE_AHEAD,
    MOVE_SAVING,
    MOVE_SAVED,
    MOVE_GIVEN,
    MOVE_RETURNING,
    MOVE_PREPARING,
    MOVE_READY,
    MOVE_PRIMED,
    MOVE_RECEIVED,
    MOVE_RESTORED,
    MOVE_WAKING,
    MOVE_CLEARING,
    MOVE_STATES,
};

enum move_action {
    MOVE_REST,   /* no move is under way */
    MOVE_LISTEN, /* to the other node */
    MOVE_PASS,   /* only the state changes */
    MOVE_SAVE_AHEAD,
    MOVE_RETRACT, /* the offer: the programs have not been stopped */
    MOVE_SURVEY,  /* what is to be saved */
    MOVE_SAVE,    /* the programs stand still from here */
    MOVE_BIND,
    MOVE_RETURN, /* they go on at the source */
    MOVE_PREPARE,
    MOVE_FETCH_AHEAD,
    MOVE_FETCH,
    MOVE_RESTORE, /* they are at the target, too, and stand still */
    MOVE_CONFIRM, /* that they still are */
    MOVE_WAKE,    /* they go on at the target */
    MOVE_CLEAR,   /* nothing of the pod stays on this node */
    MOVE_ACTIONS,
};

struct move_side {
    enum move_state state;
    int64_t attempt; /* 0: it knows of none */
};

struct move_view {
    struct move_side own, other;
    bool heard;   /* other is what that node said at some time during this attempt */
    bool problem; /* an action has failed, the node has restarted, or the Move was deleted */
    bool late;
    bool deleted; /* the pod */
    bool streams; /* the other node sends while it saves; a fetch succeeds only once it is Saved */
    bool ahead;   /* this node can copy its memory ahead */
};

/* When the action has succeeded, the state becomes next. */
struct move_step {
    enum move_action action;
    enum move_state next;
};

struct move_step move_plan(const struct move_view *view);

/* Whether a node becomes the target of an attempt that is offered to it. */
bool move_accepts(struct move_side own, int64_t attempt);
/* Whether a state counts only once it is on the disk. From the others a restart may fall back. */
bool move_must_last(enum move_state state);
/* Whether the kubelet looks after the pod as after any other. */
bool move_lets_run(enum move_state state);
bool move_at_rest(enum move_state state);

const char *move_state_name(enum move_state state);
enum move_state move_state_named(const char *name); /* MOVE_STATES: none is */

#endif
