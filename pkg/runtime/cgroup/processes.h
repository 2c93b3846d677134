/*
 * Access to a container's processes through its cgroup, which works while the runtime is down. pod is the Pod
 * object, and id is the container's id. A container that is gone has no processes, which is an error only for
 * freezing. Any thread.
 */
#ifndef KATENA_CGROUP_PROCESSES_H
#define KATENA_CGROUP_PROCESSES_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* *pids: numbers; the caller's, also after a failure. */
int processes_list(const json_t *pod, const char *id, json_t **pids, struct err *err);
int processes_list_cgroup(const char *cgroup, json_t **pids, struct err *err);
int processes_signal(const json_t *pod, const char *id, int signal, struct err *err);

/* For a process that has no pod object: the container's cgroup, which the caller frees, and a signal to all
 * in it, which returns whether there were any. */
char *processes_cgroup(const json_t *pod, const char *id);
bool processes_signal_cgroup(const char *cgroup, int signal);

/* Kills all processes of a container, waits up to a second for their end, and removes its cgroup. Returns
 * whether there were any. */
bool processes_kill_remaining(const char *pod_uid, const char *id);

/* Returns when all stand still. After a failure some may. */
int processes_freeze(const json_t *pod, const char *id, struct err *err);
int processes_thaw(const json_t *pod, const char *id, struct err *err);

#endif
