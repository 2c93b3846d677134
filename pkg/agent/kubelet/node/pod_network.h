/*
 * Pod CIDR allocation: the node takes the first /24 (IPv4) or /64 (IPv6) of the cluster's pod network that no
 * other node has, and that is not in the allocating host's own network. With dual stack, the second CIDR has
 * the same index as the first.
 *
 * An allocation is a Lease in kube-node-lease, named after the CIDR ("pods-10.42.3.0-24") and owned by the
 * Node. Because of that name, the chain decides a race between two nodes: the later create is refused, and
 * that node takes the next CIDR. The Node publishes it in spec.podCIDR, from which other nodes build their
 * routes.
 *
 * The two sides of a partition can each allocate the same CIDR. After the merge the Lease has one holder, and
 * the other node gets a new CIDR at the next start at which it finds no pods of its own. Until then its
 * routes report the conflict (proxy/routes.h).
 */
#ifndef KATENA_KUBELET_POD_NETWORK_H
#define KATENA_KUBELET_POD_NETWORK_H

#include "base/err.h"
#include "base/ip.h"
#include "client/client.h"
#include "kubelet/node/registration.h"

#define POD_NETWORK_MAX IP_PAIR_MAX

int pod_network_bits(enum ip_family family);

/* Finds the node's network or takes one, and registers the Node with it. client may write Leases, and delete
 * and create Nodes. cluster_cidr may have several ranges (object/pod_ranges.h). */
int pod_network_claim(char out[POD_NETWORK_MAX], struct client *client, const char *node_name,
                      const char *cluster_cidr, const struct registration *registration, struct err *err);

#endif
