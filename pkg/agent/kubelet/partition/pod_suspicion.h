/*
 * Keeps a pod running that was evicted or deleted while this node was unreachable, until the eviction or
 * deletion is revoked or suspicion_plan.h decides to stop the pod. Everything runs on the pod's task.
 */
#ifndef KATENA_KUBELET_POD_SUSPICION_H
#define KATENA_KUBELET_POD_SUSPICION_H

#include "kubelet/pod_sync_internal.h"

/* For a pod that was found in the runtime, before its task runs: reads what a former kubelet has noted. */
void suspicion_recall(struct kubelet_pod *pod);

/* For a pod whose object has vanished; other is what has its name now, or NULL. 0: it may be restored, and
 * pod->object is set. ERR_NOT_FOUND: it may not. Else it is not known yet. */
int suspicion_find_absent(struct kubelet_pod *pod, const json_t *other);

/* For the same, while a merge is under way. The pod that has taken its name may be deleted before that is
 * over, when its replica has lost the comparison. */
void suspicion_note_twin(struct kubelet_pod *pod);

/* Revokes or restores if that is due, holds the pod, or gives it up; turn says which. */
void suspicion_resolve(struct turn *turn);

/* Whether a pod that has not started has to wait: for its vanished object, for an earlier one of its name,
 * which may yet be restored, or until suspicion_start_us. */
bool suspicion_blocks(struct kubelet_pod *pod, const json_t *object);

#endif
