/*
 * What a kubelet reports about its pods for a diagnosis, as a service of blob/peer_rpc.h. The answer is
 * {UID: {…}}, with these members:
 *
 *   listening    {TCP port: whether other hosts can reach it}; absent if that is not known
 *   listeningUDP the same for UDP
 *   connecting   [{"ip", "port"}]: connections whose SYN had to be repeated
 *   log          [{"container", "time": microseconds, "text"}]: the last lines of each container, after a
 *                sample of its earlier errors (log_error.h)
 *   throttled    the highest percentage of its run time in which a container has hit its CPU limit
 *   skipped      true, and nothing else: the time was over. The pods of the question's "namespace" come first
 */
#ifndef KATENA_HELPERS_POD_INSPECTION_H
#define KATENA_HELPERS_POD_INSPECTION_H

#define POD_INSPECTION_SERVICE "pod-inspection"
/* The same for the DNS server of a node: its log of dns/failed_names.h. */
#define FAILED_NAMES_SERVICE "failed-names"
/* The same for a self-test of the node's network: the result of netcheck_ask. */
#define NETWORK_CHECK_SERVICE "network-check"

#endif
