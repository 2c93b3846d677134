/* The state of one sync (turn) of a pod's task (pod_sync.c), and its steps. */
#ifndef KATENA_KUBELET_POD_SYNC_INTERNAL_H
#define KATENA_KUBELET_POD_SYNC_INTERNAL_H

#include "client/kube.h"
#include "helpers/partition/eviction.h"
#include "kubelet/kubelet_internal.h"

struct turn {
    struct kubelet_pod *pod;
    json_t *object; /* a reference of its own; a write puts its answer here */
    bool gone, has_stopped_sandbox;
    bool is_stale;   /* the runtime has not answered, so the pod has its last known state */
    bool held;       /* the API has the pod evicted, or not at all: see pod_suspicion.h */
    int64_t wake_us; /* wall clock */
};

static inline void turn_wake(struct turn *turn, int64_t at_us)
{
    if (at_us < turn->wake_us)
        turn->wake_us = at_us;
}

/* For a step that returns 0, or when to try again. */
static inline bool turn_is_done(struct turn *turn, int64_t again_us)
{
    if (again_us)
        turn_wake(turn, again_us);
    return !again_us;
}

/* An eviction as unreachable, which the answer to any write may show, counts once the pod is given up. */
static inline bool turn_deleting(const struct turn *turn)
{
    return turn->gone || (turn->pod->suspicion.given_up ? kube_deleting(turn->object)
                                                        : deletion_is_irrevocable(turn->object));
}

/* Whether the watch has lost its object, whose name may be another pod's by now. The watch wakes it if the
 * object returns. */
static inline bool kubelet_pod_has_vanished(struct kubelet_pod *pod)
{
    pod_lock(pod);
    bool vanished = pod->vanish_due_us != 0;
    pod_unlock(pod);
    return vanished;
}

/* pod_decide.c */
void turn_decide(struct turn *turn, struct pod_plan *plan);
bool turn_needs_end_record(const struct turn *turn);

/* pod_act.c. The first returns whether the plan's next action may follow. */
bool turn_act(struct turn *turn, const struct pod_action *action);
void turn_hurry_kills(struct turn *turn);

/* pod_volumes.c */
bool turn_prepare_volumes(struct turn *turn); /* makes or refreshes them; false: not possible now */
bool turn_ensure_volumes(struct turn *turn);  /* the same, unless they are there */
void turn_refresh_volumes(struct turn *turn); /* the same, if a pod with a sandbox needs it */
void turn_release_volumes(struct turn *turn);

/* Writes the status if it says something new. Returns whether the API has it now. */
bool turn_tell(struct turn *turn, const struct pod_plan *plan);

/* For a status that the next follows so soon that it is worth a write to every node's disk only when that one
 * does not: another thread writes it in a while, unless turn_end_late comes first. That frees it. */
struct late_status *turn_tell_if_late(const struct turn *turn, const struct pod_plan *plan);
void turn_end_late(struct turn *turn, struct late_status *late);

#endif
