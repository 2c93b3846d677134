/*
 * A container without a readiness probe is ready before it listens, and would refuse the connections that
 * have woken its workload. So such a pod is not ready until it listens at the target ports of its on-demand
 * Services (helpers/sleep.h). On the pod's task.
 */
#ifndef KATENA_KUBELET_LISTENING_H
#define KATENA_KUBELET_LISTENING_H

#include "kubelet/pod_sync_internal.h"

/* Updates pod->sleep.awaits_ports, and schedules the next check. */
void listening_check(struct turn *turn);

#endif
