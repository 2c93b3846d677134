/*
 * The fencing watchdog: a process that fences pods while katena is dead or hung, and the file by which the
 * kubelet instructs it. It outlives katena, needs neither the runtime nor the API, and exits when the file is
 * gone.
 *
 * The file is in memory (file_run_dir), so it lasts until the host reboots:
 *
 *   {"contact": US, "polled": US, "pods": {UID: {"name": "ns/name", "toleration": US, "grace": US,
 *                                                "cgroups": [PATH, …]}}}
 *
 * Times are from fence_clock_us. Threads: one at a time per data directory.
 */
#ifndef KATENA_KUBELET_FENCE_WATCHDOG_H
#define KATENA_KUBELET_FENCE_WATCHDOG_H

#include "base/err.h"
#include "kubelet/partition/fence_plan.h"

#include <sys/types.h>

#define FENCE_WATCHDOG_COMMAND "fencing-watchdog"

/* Microseconds since the host booted, with the time that it was suspended. */
int64_t fence_clock_us(void);

/* Returns the pods, the caller's; none when there is no file. The contact is not confirmed. */
json_t *fence_file_read(const char *data_dir, struct fence_contact *contact);
int fence_file_write(const char *data_dir, const struct fence_contact *contact, json_t *pods,
                     struct err *err);
void fence_file_remove(const char *data_dir);

/* Starts a watchdog, unless one runs for the file. *child: the last one that this process has started, to be
 * reaped by a later call; 0: none. */
int fence_watchdog_ensure(const char *data_dir, pid_t *child, struct err *err);

/* Whether the watchdog has signalled processes of this pod. The mark lies in the pod's directory. */
bool fence_marked(const char *data_dir, const char *uid);
void fence_unmark(const char *data_dir, const char *uid);

/* The process itself, whose standard input holds the lock. */
void fence_watchdog_run(const char *data_dir);

#endif
