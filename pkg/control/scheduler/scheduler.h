/*
 * The scheduler: finds a node for each pod that has none, and binds it.
 *
 * A watch on pods and nodes feeds a compact model of the cluster (model.h): the allocatable and used
 * resources of each node, and the requests of each pod. A pure function (decide.h) takes a pod and the model
 * and returns a node, or the reason why none fits. One thread takes pods by priority and age, decides, and
 * binds; an unschedulable pod waits for a change that could help it.
 *
 * The schedulers of several nodes shard the pods among themselves (client_owns). Each sees the others'
 * bindings as soon as they are in the chain; when two fill a node at once, the later binding is rejected and
 * its pod is scheduled again.
 */
#ifndef KATENA_SCHEDULER_SCHEDULER_H
#define KATENA_SCHEDULER_SCHEDULER_H

#include "base/buf.h"
#include "base/err.h"
#include "client/client.h"

struct scheduler;

/* client is borrowed and outlives the scheduler. */
int scheduler_start(struct scheduler **out, struct client *client, struct err *err);
/* The same for one that leaves pods alone while is_enabled returns false. That is called on the scheduler's
 * thread, for each pending pod; call scheduler_retry, on any thread, when its result may have changed. */
int scheduler_start_conditional(struct scheduler **out, struct client *client, bool (*is_enabled)(void *arg),
                                void *arg, struct err *err);
void scheduler_retry(struct scheduler *scheduler);
void scheduler_stop(struct scheduler *scheduler);

/* Takes ownership of the result of reputation_preference. Any thread. */
void scheduler_set_preference(struct scheduler *scheduler, json_t *scores);

/* Appends the series scheduler_*. Any thread. */
void scheduler_metrics_put(struct scheduler *scheduler, struct buf *out);

#endif
