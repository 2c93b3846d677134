/*
 * The host settings that a node with pods applies, as Kubernetes' kubelet does (docs/internals/kubelet.md).
 * Failures are only logged: a node also runs without these settings.
 */
#ifndef KATENA_KUBELET_HOST_TUNING_H
#define KATENA_KUBELET_HOST_TUNING_H

#include <stdbool.h>

/* Once in a process, before it starts containerd, which inherits its protection from the OOM killer. The
 * kernel's parameters are set only if host_tuning_owns_kernel. */
void host_tuning_apply(bool protect_kernel_defaults);

/* False in a container or in other PID, network or user namespaces than the initial ones: the parameters
 * belong to no namespace, so they would change for the host around. */
bool host_tuning_owns_kernel(void);

/* Sets the parameters below a directory like /proc/sys; with protect, it only logs those that differ. */
void host_tuning_set_sysctls(const char *dir, bool protect);

#endif
