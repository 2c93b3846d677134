/*
 * Decides what a node does with a pod that was evicted or deleted only because the node was unreachable
 * (helpers/partition/eviction.h). Pure.
 */
#ifndef KATENA_KUBELET_SUSPICION_PLAN_H
#define KATENA_KUBELET_SUSPICION_PLAN_H

#include "volume/replica_verdict.h"

#include <stdbool.h>
#include <stdint.h>

struct suspicion_view {
    bool absent;    /* the object is gone: removed with a record, or lost to a twin; else it is evicted */
    bool running;   /* a container runs */
    bool waiting;   /* none does, but the sandbox is up and one is to be started */
    bool unstarted; /* it has no sandbox, and suspicion_spares_unstarted holds */
    bool succeeded; /* it has run to its end */
    bool stopping;  /* it has failed, or is being stopped for another reason */
    enum replica_verdict verdict; /* on its kept volumes; without any: REPLICA_STAYS */
    int64_t held_us;              /* how long it has been absent */
};

enum suspicion_step {
    SUSPICION_STOP,    /* the deletion takes its course */
    SUSPICION_HOLD,    /* it runs on, and is looked at again */
    SUSPICION_REVOKE,  /* see eviction_revoke */
    SUSPICION_RESTORE, /* see eviction_restore */
};

enum suspicion_step suspicion_decide(const struct suspicion_view *view);

/* Whether a pod shows no container that has ever run, and has no controller that would replace it. */
bool suspicion_spares_unstarted(const json_t *pod);

/* Whether other, which has the name of a pod whose object has vanished, is the same ordinal of the same
 * owner on another node. other may be NULL. */
bool suspicion_is_twin(const json_t *pod, const json_t *other);

/* Whether a pod's status says that fencing keeps all its containers from running. pod may be NULL. */
bool suspicion_is_fenced(const json_t *pod);

/* Both sides of a partition may bind one pod, and a merge keeps one binding. For a pod that has vanished from
 * a node's watch and still exists: 0 if it is that node's, ERR_NOT_FOUND if it is another's, and
 * ERR_UNAVAILABLE while it has no node. */
int suspicion_check_binding(const json_t *pod, const char *node);

/* Before when a pod is not started that this node first saw at seen_us (wall clock); 0: no such time. The pod
 * of a Job that arrives long after its binding was bound by the other side of a partition, while this side
 * may have done the same work. Its controller needs a moment to remove it. */
int64_t suspicion_start_us(const json_t *pod, int64_t seen_us);

#endif
