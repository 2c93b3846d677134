/*
 * The decision logic for leader election (ComponentNetworks) and work queues (Works). Pure; nodes have the
 * same format as in struct components_options.
 */
#ifndef KATENA_LEADER_ELECTION_PLAN_H
#define KATENA_LEADER_ELECTION_PLAN_H

#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define SECOND_US INT64_C(1000000)
#define COMPONENT_VERSION "katena.io/v1alpha1"
#define COMPONENT_LEADER "katena.io/leader" /* a label of pods, with the name of the network */
#define COMPONENT_PATH "/var/run/katena"

/* When to look again, by the clock of now_us. */
struct plan_time {
    int64_t now_us, due_us;
};
static inline void plan_due(struct plan_time *time, int64_t due_us)
{
    time->due_us = due_us < time->due_us ? due_us : time->due_us;
}
static inline int64_t plan_time_left(const struct plan_time *time, int64_t now_us)
{
    return time->due_us == INT64_MAX ? INT64_MAX : time->due_us > now_us ? time->due_us - now_us : 0;
}

/* Whether an object has a member with this text. */
#define plan_says(text, object, ...) (!strcmp(json_str_or_empty(object, __VA_ARGS__), text))
/* The first item of a list that does; NULL: none. */
json_t *plan_find(const json_t *list, const char *member, const char *text);
/* Sorts objects by age, the oldest first. */
void plan_sort(json_t *objects);
void plan_set_time(json_t *object, const char *member, int64_t time_us);

/* ---- network_plan.c ---- */

bool network_is_strict(const json_t *network);
/* The first of the networks that selects a pod; NULL: none. */
const json_t *network_of(const json_t *networks, const json_t *pod);
/* The name of the emptyDir that a pod has at COMPONENT_PATH; NULL: none. */
const char *network_volume(const json_t *pod);
const char *network_leader_uid(const json_t *network); /* "": it has none */

/* The status that a network with these pods is to have, the caller's. Conditions are left as they are. A node
 * is "maybeLive" if it is unreachable from here, but not known to be gone. */
json_t *network_plan(const json_t *network, const json_t *pods, const json_t *nodes, struct plan_time *time);
/* How many pods its Deployment is to have. */
int64_t network_size(const json_t *network);

/* highest, at first {}, keeps the highest "term" that was seen, and whose it was. False: the network's is an
 * earlier one, or was another pod's, as after a merge. */
bool network_term_holds(json_t *highest, const json_t *network);

/* ---- lease_plan.c ---- */

#define LEASE_US (3 * SECOND_US)   /* a leader counts from before it asks, … */
#define PROMISE_US (4 * SECOND_US) /* … a node from when it answers */
#define LEASE_HOLDER_MAX 96

/* A leader in its term, as a text. */
void lease_holder(char out[LEASE_HOLDER_MAX], const json_t *network);
/* How many nodes are more than half of those that vote; and whether so many are live. */
size_t lease_majority(const json_t *nodes);
bool lease_has_majority(const json_t *nodes);
size_t lease_live_voters(const json_t *nodes);
/*
 * A question is {"process", "asker", "number", "claims": {KEY OF A NETWORK: HOLDER}}: all that a process
 * wants, so it gives up what it has asked for under a lower number and wants no more. Or it is {"process",
 * "ended": {KEY: HOLDER}}: that process is gone, and the holder has stepped down. Takes from granted, the
 * claims that this node agrees with, those that it has promised to somebody else, and notes the rest in
 * promises.
 */
void promises_grant(json_t *promises, const json_t *question, json_t *granted, int64_t now_us);
/* After two changes of the committee, a majority need not include anyone who has promised the old leader. So
 * for PROMISE_US after a change (0: there was none), this leaves only renewals in granted. */
void promises_withhold(const json_t *promises, json_t *granted, int64_t reseated_us, int64_t now_us);

/* ---- work_plan.c ---- */

bool work_is_held(const json_t *status);
/* The member has finished it, or has failed at it. */
void work_finish(json_t *status, const char *result, int64_t now_us);
void work_give_back(json_t *status, const json_t *work, const char *why, int64_t now_us);
/* The statuses that the open Works of a network are to have: an array, the caller's. network is NULL where it
 * does not exist. */
json_t *work_plan(const json_t *works, const json_t *network, const json_t *nodes, struct plan_time *time);

/* Notes in an object that checkpoints come to this node before a status names them, from one that knows the
 * Work so. */
void work_announce(json_t *announced, const json_t *work, const json_t *checkpoints);
/* The checkpoints of an open Work that this node has to keep; the caller's. NULL: all that it has, since it
 * lags behind who brought them, or cannot tell: announced is NULL after a start. */
json_t *work_checkpoints_needed(const json_t *work, const json_t *announced);

#endif
