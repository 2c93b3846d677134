/*
 * Whether a process keeps within the OCI configuration of its container. A checkpoint says itself which
 * rights and mounts its processes had; the kernel is asked what has come of that, before they run.
 *
 * All return ERR_FORBIDDEN with what is beyond. Any thread.
 */
#ifndef KATENA_CRI_CONFINEMENT_H
#define KATENA_CRI_CONFINEMENT_H

#include "base/err.h"

#include <jansson.h>
#include <sys/types.h>

/* Of a process that is stopped: its mounts and cgroups, and the rights and namespaces of each thread. */
int confinement_check(const json_t *config, pid_t pid, struct err *err);

/* Pure: by the text of /proc/PID/status. */
int confinement_check_rights(const json_t *config, const char *status, struct err *err);

#endif
