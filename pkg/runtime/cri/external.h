/*
 * An external container runtime, which katena has not configured (--container-runtime-endpoint). Any thread;
 * the calls block.
 */
#ifndef KATENA_CRI_EXTERNAL_H
#define KATENA_CRI_EXTERNAL_H

#include "base/err.h"
#include "cri/runtime.h"

#include <stdbool.h>

/* The path of the socket: endpoint without its "unix://", and a part of it. */
const char *cri_endpoint_path(const char *endpoint);

/* Asks whether the runtime has the systemd cgroup driver; one that does not report its driver has cgroupfs.
 * ERR_INVALID: it has, and is not containerd. Other errors: it does not answer. */
int cri_check_cgroup_driver(const char *socket_path, bool *systemd, struct err *err);

/* The runtime's sandboxes, for cri_free. NULL: it has not answered within a few seconds. */
Cri__ListPodSandboxResponse *cri_peek_sandboxes(const char *socket_path);

#endif
