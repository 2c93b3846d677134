/*
 * An external container runtime, which katena has not configured (--container-runtime-endpoint). Any thread;
 * the calls block.
 */
#ifndef KATENA_CRI_EXTERNAL_H
#define KATENA_CRI_EXTERNAL_H

#include "base/err.h"

/* The path of the socket: endpoint without its "unix://", and a part of it. */
const char *cri_endpoint_path(const char *endpoint);

/* ERR_INVALID: the runtime has the systemd cgroup driver, with which it would start none of the kubelet's
 * pods. One that does not tell, or does not answer, passes. */
int cri_check_cgroup_driver(const char *socket_path, struct err *err);

#endif
