/*
 * A pod's DNS configuration (resolv.conf). If the node knows no cluster DNS service, dnsPolicy ClusterFirst
 * uses the host's resolver; dnsConfig is added to it.
 */
#ifndef KATENA_KUBELET_POD_DNS_H
#define KATENA_KUBELET_POD_DNS_H

#include "cri/runtime.h"

#include <jansson.h>

/* cluster_dns: addresses of the cluster's DNS service, with commas; NULL: none. root: before the paths of the
 * host's files; "" but in tests. The message is the caller's, for cri_free. *warning becomes what the user
 * should know of it, the caller's; NULL: nothing. */
Cri__DNSConfig *pod_dns(const json_t *pod, const char *cluster_dns, const char *root, char **warning);

#endif
