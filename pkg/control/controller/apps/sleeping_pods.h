/*
 * Scale to zero for the pods of a ReplicaSet or a StatefulSet (helpers/sleep.h). On a worker's thread;
 * arguments are borrowed.
 *
 * While the owner sleeps, its controller does nothing else. So its status keeps the counts that it had, and
 * nothing treats the pods as scaled down.
 */
#ifndef KATENA_CONTROLLER_SLEEPING_PODS_H
#define KATENA_CONTROLLER_SLEEPING_PODS_H

#include "controller/manager_internal.h"

/* Deletes the pods or, in mode Memory, asks their kubelets to checkpoint them. */
int sleeping_pods_stop(struct controller *self, const json_t *owner, const json_t *pods, const char *mode,
                       struct err *err);

/* Asks the kubelets to resume those that were checkpointed. */
int sleeping_pods_resume(struct controller *self, const json_t *pods, struct err *err);

#endif
