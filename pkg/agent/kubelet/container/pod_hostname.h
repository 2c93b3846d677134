/* A pod's hostname, and the DNS name by which the other pods of its subdomain reach it. */
#ifndef KATENA_KUBELET_POD_HOSTNAME_H
#define KATENA_KUBELET_POD_HOSTNAME_H

#include "base/err.h"

#include <jansson.h>

/* The name of the pod's host, without a domain. The caller's. */
char *pod_hostname(const json_t *pod);

/* The domain behind it: "db.default.svc.cluster.local"; NULL: none. The caller's. */
char *pod_domain(const json_t *pod);

/* What the kernel is to tell the pod's programs: the hostname, or with setHostnameAsFQDN all of the name. It
 * fails when the kernel cannot take that. *out is the caller's. */
int pod_kernel_hostname(char **out, const json_t *pod, struct err *err);

#endif
