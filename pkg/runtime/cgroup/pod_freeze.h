/*
 * Briefly freezes all processes of some pods with the cgroup freezer, so that what is read from their volumes
 * is crash-consistent. Several callers may freeze one pod at once; it runs again when all have released it.
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_CGROUP_POD_FREEZE_H
#define KATENA_CGROUP_POD_FREEZE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Freezes the containers that the statuses of an array of pods name, once no command is starting in them
 * (exec_lock.h). *held, an array of their cgroups, is for pod_thaw, which frees it, and NULL after a failure,
 * on which nothing stays frozen. */
int pod_freeze(const char *data_dir, const json_t *pods, json_t **held, struct err *err);
void pod_thaw(const char *data_dir, json_t *held); /* NULL is fine */
/* Whether pod_freeze has frozen the container, or is about to. */
bool pod_freeze_holds(const char *container_id);

/* At the start of a node: thaws what a process that was killed has left frozen. */
void pod_thaw_left(const char *data_dir);

/* One cgroup, neither counted nor noted: for what has to stay frozen over a restart. */
const char *pod_freezer_mount(void);
bool pod_freezer_set(const char *cgroup, bool frozen);     /* false with errno */
int pod_freezer_halt(const char *cgroup, struct err *err); /* returns when all stand still */

#endif
