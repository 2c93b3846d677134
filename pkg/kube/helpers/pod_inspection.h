/*
 * What a kubelet reports about its pods for a diagnosis, as a service of blob/peer_rpc.h. The answer is
 * {UID: {…}}, with these members:
 *
 *   listening    {TCP port: whether other hosts can reach it}; absent if that is not known
 *   connecting   [{"ip", "port"}]: connections whose SYN had to be repeated
 *   log          [{"container", "time": microseconds, "text"}]: the last lines of each container
 *   throttled    the highest percentage of its run time in which a container has hit its CPU limit
 */
#ifndef KATENA_HELPERS_POD_INSPECTION_H
#define KATENA_HELPERS_POD_INSPECTION_H

#define POD_INSPECTION_SERVICE "pod-inspection"

#endif
