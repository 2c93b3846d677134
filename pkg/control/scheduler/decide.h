/*
 * The scheduling algorithm: selects a node for a pod. Pure: the same pod and model give the same result.
 *
 *     decide.c       the result, and the message for an unschedulable pod
 *     fit.c          the filters, in the order of Kubernetes' scheduler
 *     affinity.c     node selectors and pod affinity selectors
 *     index.c        finds the other pods that may be relevant
 *     domains.c      topology domains: node labels as numbers, and sums per domain
 *     claims.c       volumes: which nodes can reach them
 *     devices.c      devices: which ones the pod's claims would get on a node
 *     topology.c     filters that depend on other pods: topology spread, affinity, anti-affinity
 *     score.c        scores the nodes that fit
 *     score_pods.c   scores for preferred topology spread and inter-pod affinity
 *     preempt.c      preemption: selects victims when no node fits
 *     budgets.c      which of the victims are protected by disruption budgets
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

/* Up to max nodes that fit a schedulable pod, the best first. Returns their number. */
size_t sched_rank(const struct sched_node **out, size_t max, const struct sched_model *model,
                  const json_t *pod, const struct sched_claims *claims, struct sched_devices *devices);

/* The names of all nodes that a pod without claims fits, as the members of a new object. */
json_t *sched_fitting(const struct sched_model *model, const json_t *pod);

#endif
