/*
 * Making and removing the pods of an object of a controller's own kind, several at once, with an event for
 * each (SuccessfulCreate, FailedCreate, SuccessfulDelete, FailedDelete).
 */
#ifndef KATENA_CONTROLLER_POD_CONTROL_H
#define KATENA_CONTROLLER_POD_CONTROL_H

#include "controller/manager_internal.h"
#include "helpers/partition/start_gate.h"

/* Makes the wanted pods, and appends those that are there to pods. Batches grow from one pod, so that an
 * owner whose pods are refused costs few requests; after one that fails no other begins. */
int pods_create(struct controller *self, const json_t *owner, const json_t *wanted, json_t *pods,
                struct err *err);
/* Reports that the owner wants more pods than pod_allowance gives it: with an event, and as the error. */
int pods_held_back(struct controller *self, const json_t *owner, struct err *err);
/* Where the check has found pods that wait: records why, once, and lowers *again_us (0: never) to when it has
 * to be repeated. */
void pods_wait(struct controller *self, const struct start_check *check, int64_t *again_us);
/* Shortens a list of what pods are to be made for to the owner's allowance; true if it was longer. */
bool pods_limit(json_t *list, const json_t *owner, const json_t *pods, int64_t now_us);
/* How many to make after a batch of this size that went well: 1, 2, 4, … */
size_t pods_next_batch(size_t batch, size_t left);
/* The active ones among pods whose nodes cannot be reached, by their UIDs. A new object. */
json_t *pods_unreachable(struct controller *self, const json_t *pods);
/* Removes all of chosen; one that is gone is fine. */
int pods_remove(struct controller *self, const json_t *owner, const json_t *chosen, struct err *err);

/* Gives any pod the condition DisruptionTarget, unless it has one. No event is recorded. */
int pod_mark_disrupted(struct controller *self, const json_t *pod, const char *reason, const char *message,
                       int64_t now_us, struct err *err);
/* The same, and then deletes it. A pod that is gone or replaced is no error. */
int pod_delete_disrupted(struct controller *self, const json_t *pod, const char *reason, const char *message,
                         int64_t now_us, struct err *err);

#endif
