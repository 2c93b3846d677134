/*
 * Pods that leave this node, or come to it, while they run (docs/workloads/live-migration.md): what the rest
 * of the kubelet calls. Functions that take a pod or a container belong to the pod's task.
 */
#ifndef KATENA_KUBELET_MOVE_H
#define KATENA_KUBELET_MOVE_H

#include "kubelet/kubelet_internal.h"

/* Reads what the node knows of moves, and answers other nodes. Sets k->moves, unless options lack the means.
 */
int moves_start(struct kubelet *k, const struct kubelet_options *options, struct err *err);
void moves_free(struct moves *moves); /* when no task runs any more; NULL is fine */

/* Whether the pod is this node's business although the watch of its pods may not show it. Begins a turn. */
bool move_unwatched(struct kubelet_pod *pod);

enum move_verdict {
    MOVE_RUN,    /* the turn goes on as for any pod */
    MOVE_HOLD,   /* nothing else may be done with it now */
    MOVE_FORGET, /* it is another node's, and nothing of it is here */
};
/* Takes a move as far as it goes. *due_us: when to come again, by the wall clock; only ever made earlier. */
enum move_verdict move_advance(struct kubelet_pod *pod, const json_t *object, bool deleted, int64_t *due_us);
/* Ends the turn of a pod that runs here: begins a Move that waits, and tells the API how the last one ended.
 */
void move_notice(struct kubelet_pod *pod, const json_t *object, int64_t *due_us);
void move_release(struct kubelet_pod *pod);

/* Of a sandbox that is ready: the address that the pod has brought along into it; NULL: it has its own. */
const char *move_address(const struct kubelet_pod *pod);
void move_notice_sandbox(struct kubelet_pod *pod); /* a new one */

/* While this node prepares for the pod: the array for volume_context's follow, borrowed. Else NULL. */
json_t *move_volumes_to_follow(const struct kubelet_pod *pod);
/* Whether the pod has arrived, and the kept volumes that follow it are not late yet. */
bool move_volumes_expected(const struct kubelet_pod *pod);

/* Starts the container that was just created, with what it has brought along. */
int move_start_container(struct kubelet_container *c, struct err *err);
/* Whether that has failed, and is tried again whatever the restart policy says. */
bool move_start_owed(const struct kubelet_container *c);
/* Whether containers that start now go on from their memory: without hooks, and not yet with probes. */
bool move_restores(const struct kubelet_pod *pod);

#endif
