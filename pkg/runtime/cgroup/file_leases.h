/*
 * Freezes pods whose files are to be read meanwhile. Opening a file waits until a process that has a write
 * lease on it, as a file server may, has given that up. A frozen process never does.
 *
 * Any thread; the call blocks.
 */
#ifndef KATENA_CGROUP_FILE_LEASES_H
#define KATENA_CGROUP_FILE_LEASES_H

#include "base/err.h"

#include <jansson.h>

/* As pod_freeze, but the pods are first asked to give their write leases up, for a few seconds at most. */
int pod_freeze_without_leases(const char *data_dir, const json_t *pods, json_t **held, struct err *err);

#endif
