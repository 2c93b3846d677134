/*
 * Delays a pod's start until its binding is final, so that no merge can undo it. Applies to pods with the
 * annotation katena.io/commit: irreversible, and to those that the policy Strict fences.
 */
#ifndef KATENA_KUBELET_POD_COMMIT_H
#define KATENA_KUBELET_POD_COMMIT_H

#include "kubelet/kubelet_internal.h"

/* Before a sandbox is made, on the pod's task: 0 if it may be, else when to ask again (wall clock). The
 * containers of an irreversible pod then wait with a reason, and an Event says so once. */
int64_t pod_commit_wait(struct kubelet_pod *pod, const json_t *object);

#endif
