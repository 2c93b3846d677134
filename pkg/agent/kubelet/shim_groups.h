/*
 * Lets up to ten pods share a containerd shim, which is most of the memory that a pod costs. Sandboxes with
 * the same value of an annotation get the same shim (docs/internals/kubelet.md#shims).
 *
 * A shim starts with its first sandbox and exits with its last, and containerd does not order either against
 * the creation of another sandbox. So a sandbox joins a group only while another one runs in it, and that one
 * is not stopped meanwhile.
 *
 * Any thread. Where groups is NULL, each pod has its own shim, and the calls do nothing.
 */
#ifndef KATENA_KUBELET_SHIM_GROUPS_H
#define KATENA_KUBELET_SHIM_GROUPS_H

#include "cri/runtime.h"

struct shim_group;
struct shim_groups;

/* For the node's own containerd, with the groups of the sandboxes that run. NULL: its shims are not to be
 * shared, or it does not answer. */
struct shim_groups *shim_groups_new(struct cri_runtime *rt, const char *data_dir);
void shim_groups_free(struct shim_groups *groups);

/* Before a sandbox is created: chooses its group, and adds the annotation to config. It may wait some seconds
 * for a shim that is starting or does not answer. The result, which may be NULL, has to be passed to
 * shim_groups_joined. */
struct shim_group *shim_groups_join(struct shim_groups *groups, Cri__PodSandboxConfig *config);
/* sandbox_id is NULL if the creation has failed. */
void shim_groups_joined(struct shim_groups *groups, struct shim_group *group, const char *sandbox_id);

/* Before a sandbox is stopped. It may wait some seconds for those that are joining its group. */
void shim_groups_leave(struct shim_groups *groups, const char *sandbox_id);
/* A sandbox no longer runs. Unless it has left, its shim may have died, so its group gets no new members. */
void shim_groups_lost(struct shim_groups *groups, const char *sandbox_id);

#endif
