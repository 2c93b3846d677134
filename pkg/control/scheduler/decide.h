/*
 * Where a pod goes. Pure: the same pod and model give the same answer.
 *
 *     decide.c       the answer, and the words of a refusal
 *     fit.c          the filters, in the order of Kubernetes' scheduler
 *     affinity.c     selectors of nodes, and of other pods
 *     index.c        which of the other pods may matter
 *     domains.c      the nodes' labels as numbers, and sums by them
 *     claims.c       volumes: from which nodes they can be reached
 *     devices.c      devices: which ones its claims would get there
 *     topology.c     what the other pods forbid: spreading, affinity, anti-affinity
 *     score.c        which of the nodes that fit is best
 *     score_pods.c   … for what the pod and others wish about each other
 *     preempt.c      which pods would have to go when none fits
 *     budgets.c      … and which of them disruption budgets would keep
 */
#ifndef KATENA_SCHEDULER_DECIDE_H
#define KATENA_SCHEDULER_DECIDE_H

#include "scheduler/claims.h"
#include "scheduler/devices.h"

struct sched_decision {
    const struct sched_node *node; /* of the model; NULL: none fits */
    char *message;                 /* then, why; the caller frees it */
    /* Then, too: the node that the pod shall have when the victims are gone. "": none would do; NULL: what
     * was said before holds, as pods are still leaving it. */
    const char *nominated;
    const struct sched_pod **victims; /* of the model, most important first; the caller frees the array */
    size_t victim_count;
};

/* claims: of the pod; NULL: it has none. */
void sched_decide(struct sched_decision *out, const struct sched_model *model, const json_t *pod,
                  const struct sched_claims *claims);

/* The same for a pod that may claim devices. */
void sched_decide_with(struct sched_decision *out, const struct sched_model *model, const json_t *pod,
                       const struct sched_claims *claims, struct sched_devices *devices);

/* The names of all nodes that a pod without claims fits, as the members of a new object. */
json_t *sched_fitting(const struct sched_model *model, const json_t *pod);

#endif
