/* A pod with the annotation katena.io/commit: irreversible, or one that Strict fences, starts only when no
 * merge can undo its binding. */
#ifndef KATENA_KUBELET_POD_COMMIT_H
#define KATENA_KUBELET_POD_COMMIT_H

#include "kubelet/kubelet_internal.h"

/* Before a sandbox is made, on the pod's task: 0 if it may be, else when to ask again (wall clock). The
 * containers of an irreversible pod then wait with a reason, and an Event says so once. */
int64_t pod_commit_wait(struct kubelet_pod *pod, const json_t *object);

#endif
