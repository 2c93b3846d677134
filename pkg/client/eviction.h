/*
 * Evictions from unreachable nodes (docs/partitions.md). Such an eviction is a deletion with a grace period,
 * so that any owner replaces the pod, but it is no order to kill: a node that returns with the pod still
 * running revokes it.
 *
 * The condition EVICTION_CONDITION marks it. Only the API server sets that to True, and any other deletion of
 * the pod sets it to False. A pod that is removed to free its name is kept in a record, a ControllerRevision
 * in kube-system, from which its node can restore it.
 *
 * Threads: any thread. Functions without a client are pure; the others block, and need the in-process client.
 */
#ifndef KATENA_CLIENT_EVICTION_H
#define KATENA_CLIENT_EVICTION_H

#include "client/client.h"

#define EVICTION_CONDITION "katena.io/EvictedAsUnreachable"

/* The field managers by which the API server, and replay after it, recognise the requests below. */
#define EVICTION_MANAGER_EVICT "katena-unreachable-evict"
#define EVICTION_MANAGER_REMOVE "katena-unreachable-remove"

/* Whether the only reason for the pod's deletion is that its node was unreachable. */
bool pod_evicted_as_unreachable(const json_t *pod);

/* Evicts a pod from its unreachable node. Takes the right to delete pods. A pod that is gone, replaced or
 * being deleted is no error. */
int eviction_request(struct client *client, const json_t *pod, struct err *err);

/* Removes a pod of an unreachable node without a grace period, so that its name is free, whether it has been
 * evicted or not. One that finalizers hold becomes Failed, and goes with the last of them. Unless somebody
 * else has deleted the pod too, its node may restore it. The caller has checked that the node is unreachable
 * and that the partition policy allows a takeover. Rights and errors as above. */
int eviction_remove(struct client *client, const json_t *pod, struct err *err);

#endif
