/*
 * Live migration decisions: what happens to the Moves of one pod, and its target node. Pure; objects are
 * borrowed.
 */
#ifndef KATENA_CONTROLLER_MOVE_PLAN_H
#define KATENA_CONTROLLER_MOVE_PLAN_H

#include "helpers/move.h"
#include "scheduler/claims.h"

/* How long a Move stays after its end. */
#define MOVE_KEPT_US (3600 * INT64_C(1000000))
/* One that has succeeded goes earlier when its pod has so many newer ones: each change reads them all. */
#define MOVE_KEPT_MAX 20
bool move_outnumbered(const json_t *moves, const json_t *move);

/* The one that is carried out; NULL: all have ended. */
json_t *move_first(const json_t *moves);

/* Why one that has not ended never will by itself; NULL: it may. pod may be NULL. *due_us: when that changes
 * by time alone; 0: never. */
const char *move_hopeless(const json_t *move, const json_t *first, const json_t *pod, int64_t now_us,
                          int64_t *due_us);

/* A drain asks for all pods at once. Frozen together, each would stand still until all are copied, and all
 * their memory would be there twice. So they take turns, but wait only so long for those that are stuck. */
#define MOVE_AT_ONCE 3
#define MOVE_TURN_US (30 * INT64_C(1000000))
bool move_takes_turns(const json_t *move);
/* How long the Move with this uid has to wait for the others at most; 0: it may begin. */
int64_t move_wait_us(const json_t *moves, const char *uid, int64_t now_us);

struct move_cluster {
    json_t *nodes, *namespaces, *pods, *moves, *policies; /* lists of all */
    struct sched_claims *claims; /* of the pod, or NULL; move_place notes which of them follow it */
};
/* Puts nodes and mode into the status, by the scheduler's rules, but nobody is preempted. ERR_INVALID: why
 * the pod cannot go. */
int move_place(json_t *move, const json_t *pod, const struct move_cluster *cluster, struct err *err);
/* The names of all nodes that a Move which names none could get, as the members of a new object. */
json_t *move_targets(const json_t *move, const json_t *pod, const struct move_cluster *cluster);

#endif
