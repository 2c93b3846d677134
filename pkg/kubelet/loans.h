/*
 * Addresses of this node's network that pods have taken along to other nodes
 * (docs/workloads/live-migration.md). IPv4.
 *
 * A loan is a file in <data-dir>/cni/lent, which names the pod. No other pod is given the address meanwhile.
 * The Node lists them (NETWORK_LENT), and all nodes route by that (proxy/guests.h).
 *
 * Any thread; the calls block. Without loans nothing runs.
 */
#ifndef KATENA_KUBELET_LOANS_H
#define KATENA_KUBELET_LOANS_H

#include "kubelet/state.h"

struct loans *loans_new(struct kubelet *k);
void loans_free(struct loans *loans); /* when no task runs any more */

/* Lends a pod its address, if that is of this node's network. Of the pod's task. */
int loans_grant(struct loans *loans, const struct kubelet_pod *pod, struct err *err);
/* Tells this node's pods that the address is to be reached by way of the node. */
void loans_redirect(struct loans *loans, const char *address);
/* A sandbox was made, and with the first one the bridge. */
void loans_notice_bridge(struct loans *loans);

#endif
