/*
 * Transient slice units, for a runtime with the systemd cgroup driver. systemd owns their cgroups, and would
 * overwrite limits that were written to them directly.
 *
 * Any thread. The calls run systemctl and busctl, block, and fail with the message of these.
 */
#ifndef KATENA_CGROUP_SLICE_H
#define KATENA_CGROUP_SLICE_H

#include "base/err.h"

/* Creates the slice unless it exists, and returns when it is active. systemd does not stop it when the host
 * shuts down, so that the kubelet can terminate pods gracefully. */
int slice_start(const char *name, struct err *err);

/* The same, and sets at most eight properties, separated by spaces: "MemoryMax=4096 TasksMax=10". */
int slice_set(const char *name, const char *properties, struct err *err);

/* Stops and removes the slice, with all that runs in it. */
int slice_stop(const char *name, struct err *err);

#endif
