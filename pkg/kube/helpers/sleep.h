/*
 * Scale to zero (docs/internals/scale-to-zero.md): the annotations and conditions on which its components
 * agree. A workload is a Deployment or a StatefulSet. Pure; objects are borrowed.
 */
#ifndef KATENA_HELPERS_SLEEP_H
#define KATENA_HELPERS_SLEEP_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define SLEEP_USER "system:katena:sleep"
#define SLEEP_LEVEL 6 /* the feature level of the releases that can hold connections */

/* Users set these annotations on a workload. */
#define SLEEP_IDLE_AFTER "katena.io/idle-after"
#define SLEEP_MODE "katena.io/idle-mode"
#define SLEEP_MODE_RESTART "Restart"
#define SLEEP_MODE_MEMORY "Memory"

/* Controllers set these. The first has the mode, on the ReplicaSet and the pods of a sleeping workload. The
 * second is on pods for which connections may be waiting. */
#define SLEEP_ASLEEP "katena.io/asleep"
#define SLEEP_ON_DEMAND_POD "katena.io/on-demand"

#define SLEEP_CONDITION "Asleep"                     /* of a workload */
#define SLEEP_ON_DEMAND_SERVICE "katena.io/OnDemand" /* the condition of a Service that wakes one */
/* Beside it, for the kubelets, which see no workloads. Its message has their images, with spaces between. */
#define SLEEP_ON_DEMAND_IMAGES "katena.io/OnDemandImages"

/* The reasons of SLEEP_CONDITION. */
#define SLEEP_IDLE "Idle" /* the only one with which it is True */
#define SLEEP_DRAINING "FallingAsleep"
#define SLEEP_ACTIVE "Active"
#define SLEEP_NODE_UNREACHABLE "NodeUnreachable"
#define SLEEP_NODE_UNABLE "NodeCannotHold"
#define SLEEP_UNTRACKED "UntrackedService"
#define SLEEP_REFUSED "Refused"

#define SLEEP_HOLD_S 120 /* for how long a connection waits for a pod */

/* 0: the annotation is missing, or is not a duration from 1 s to 30 days. */
int64_t sleep_idle_after_us(const json_t *workload);

/* Whether the workload has replicas, and all of them are up to date and available. */
bool sleep_is_rolled_out(const json_t *workload);

/* The mode in which the workload sleeps, a static string; NULL: it is awake. A change of its spec wakes it,
 * whatever its condition says. */
const char *sleep_mode_now(const json_t *workload);

const char *sleep_reason(const json_t *workload); /* "": it has no such condition */

/* Whether the workload's controller has to remove the condition when it writes the status. */
bool sleep_condition_is_stale(const json_t *workload);

/* SLEEP_ASLEEP counts only under a controller that removes it while the workload is awake. */
const char *sleep_replicaset_mode(const json_t *set);
bool sleep_pod_is_asleep(const json_t *pod);

bool sleep_service_is_on_demand(const json_t *service);
const char *sleep_service_images(const json_t *service); /* "": none */
bool sleep_service_is_headless(const json_t *service);

/* Whether a Service's endpoints would include a pod, or the pods of a template, of the same namespace. */
bool sleep_service_selects(const json_t *service, const json_t *pod);

/* Whether a pod, or the pods of a template, can sleep in mode Memory. The rules are those of live migration.
 */
bool sleep_can_checkpoint(const json_t *pod);
#define SLEEP_NO_CHECKPOINT                                                                         \
    "mode Memory is not possible with persistent or host volumes, devices, tty, stdin, privileged " \
    "containers, a RuntimeClass, or host, user or shared process namespaces"

#endif
