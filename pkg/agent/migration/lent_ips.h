/*
 * Migrated pod IPs: addresses from this node's pod CIDR that pods have kept after a live migration to another
 * node (docs/workloads/live-migration.md). IPv4 only.
 *
 * Each such address (a loan) is a file in <data-dir>/cni/lent, which names the pod. No other pod is given the
 * address meanwhile. The Node lists them (NETWORK_LENT), and all nodes route by that list
 * (proxy/migrated_ips.h).
 *
 * Any thread; the calls block. Nothing runs while there are no such addresses.
 */
#ifndef KATENA_MIGRATION_LENT_IPS_H
#define KATENA_MIGRATION_LENT_IPS_H

#include "kubelet/state.h"

struct lent_ips *lent_ips_new(struct kubelet *k);
void lent_ips_free(struct lent_ips *loans); /* when no task runs any more */

/* Lends a pod its address, if that is of this node's network. Of the pod's task. */
int lent_ips_grant(struct lent_ips *loans, const struct kubelet_pod *pod, struct err *err);
/* Tells this node's pods that the address is to be reached by way of the node. */
void lent_ips_redirect(struct lent_ips *loans, const char *address);
/* A sandbox was made, and with the first one the bridge. */
void lent_ips_notice_bridge(struct lent_ips *loans);

#endif
