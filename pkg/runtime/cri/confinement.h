/*
 * Verifies that a restored process stays within the OCI configuration of its container. A checkpoint itself
 * states which privileges and mounts its processes had, so the result is read from the kernel before they
 * run.
 *
 * All functions return ERR_FORBIDDEN and name what exceeds the configuration. Any thread.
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
