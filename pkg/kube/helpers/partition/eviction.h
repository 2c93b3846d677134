/*
 * Evictions from unreachable nodes (docs/concepts/partitions.md). Such an eviction is a deletion with a grace
 * period, so that any owner replaces the pod, but it does not require the pod to be killed: a node that
 * returns with the pod still running revokes it.
 *
 * The condition EVICTION_CONDITION marks it. Only the API server sets that to True, and any other deletion of
 * the pod sets it to False. A pod that is removed to free its name is saved in a record, a ControllerRevision
 * in kube-system, from which its node can restore it.
 *
 * Threads: any thread. Functions without a client are pure; the others block, and need the in-process client.
 */
#ifndef KATENA_HELPERS_EVICTION_H
#define KATENA_HELPERS_EVICTION_H

#include "client/client.h"

#define EVICTION_CONDITION "katena.io/EvictedAsUnreachable"
#define EVICTION_UNREACHABLE_TAINT "node.kubernetes.io/unreachable"
/* Annotation of a pod: the UID of the evicted pod in whose place its owner has created it. */
#define EVICTION_REPLACES "katena.io/replaces"

#define EVICTION_RECORD_NAMESPACE "kube-system"
#define EVICTION_RECORD_PREFIX "removed-pod-" /* followed by the pod's UID */
/* Label of a record: the UID of the pod's controller, or "". */
#define EVICTION_RECORD_LABEL "katena.io/removed-pod-of"
/* How long after its return a node may take to restore a pod. */
#define EVICTION_HOLD_US INT64_C(600000000)

/* The field managers by which the API server, and replay after it, recognise the requests below. */
#define EVICTION_MANAGER_PREFIX "katena-unreachable-"
#define EVICTION_MANAGER_EVICT EVICTION_MANAGER_PREFIX "evict"
#define EVICTION_MANAGER_REMOVE EVICTION_MANAGER_PREFIX "remove"
#define EVICTION_MANAGER_FIND EVICTION_MANAGER_PREFIX "find"
#define EVICTION_MANAGER_REVOKE EVICTION_MANAGER_PREFIX "revoke"
#define EVICTION_MANAGER_RESTORE EVICTION_MANAGER_PREFIX "restore"

#define POD_REASON_FENCED "Fenced" /* status.reason of a pod that its node has ended under Strict */

extern const struct client_resource eviction_records;

/* ---- pods and taints ---- */

/* Whether the only reason for the pod's deletion is that its node was unreachable. */
bool pod_evicted_as_unreachable(const json_t *pod);
/* Whether an object of any kind is being deleted for another reason than that. */
bool deletion_is_irrevocable(const json_t *object);
/* When its eviction was revoked; 0: it was not. */
int64_t pod_eviction_revoked(const json_t *pod);
/* Whether a pod is a StatefulSet's or a Job's. With those that have a kept volume, they must not run twice.
 */
bool pod_has_stateful_owner(const json_t *pod);
/* Whether a taint says no more than that its node cannot be reached: unreachable, or out of service. */
bool taint_is_suspicion(const json_t *taint);

/* What the API server does to a pod, in place: when it evicts it (beside setting the deletionTimestamp), when
 * finalizers hold one that it removes, when somebody deletes an evicted pod, and when it revokes. */
void eviction_mark(json_t *pod, int64_t now_us);
void eviction_mark_removed(json_t *pod);
void eviction_confirm(json_t *pod, int64_t now_us);
void eviction_unmark(json_t *pod, int64_t now_us);

/* ---- for controllers ---- */

/* Evicts a pod from its unreachable node. Takes the right to delete pods. A pod that is gone, replaced or
 * being deleted is no error. */
int eviction_request(struct client *client, const json_t *pod, struct err *err);

/* Removes a pod of an unreachable node without a grace period, so that its name is free, whether it has been
 * evicted or not. One that finalizers hold becomes Failed, and goes with the last of them. Unless somebody
 * else has deleted the pod too, its node may restore it. The caller has checked that the node is unreachable
 * and that the partition policy allows a takeover. Rights and errors as above. */
int eviction_remove(struct client *client, const json_t *pod, struct err *err);

/* Appends the kept PersistentVolumes of a pod's claims. ERR_NOT_FOUND: a claim or a volume is missing; the
 * others are appended all the same. */
int pod_kept_volumes(struct client *client, const json_t *pod, json_t *volumes, struct err *err);

/* ---- for the pod's node; *out is the caller's ---- */

/* A removed pod as its record has it: evicted. ERR_NOT_FOUND: there is no record. */
int eviction_find_removed(struct client *client, const char *namespace, const char *uid, json_t **out,
                          struct err *err);

/* Revokes the eviction, unless the pod was deleted for another reason too. *out: the pod as it stands then.
 * ERR_NOT_FOUND: it has been removed. */
int eviction_revoke(struct client *client, const json_t *pod, json_t **out, struct err *err);

/* The same for a pod whose object is gone. It is written again with its UID, from its record or else as it is
 * given, and in one step replaces a pod of the same name and controller. ERR_GONE: another pod has the name,
 * or the namespace was deleted. */
int eviction_restore(struct client *client, const json_t *pod, json_t **out, struct err *err);

#endif
