/*
 * Dynamic resource allocation (DRA) in the scheduler (docs/workloads/devices.md): which nodes can reach the
 * devices of a pod's allocated claims, and which devices its other claims would get on a node.
 *
 * devices_api.c reads and writes. The other files decide, and are pure.
 */
#ifndef KATENA_SCHEDULER_DEVICES_H
#define KATENA_SCHEDULER_DEVICES_H

#include "helpers/dra.h"
#include "scheduler/model.h"

struct sched_devices;

/* Lists of objects. */
struct sched_device_objects {
    json_t *own;                       /* the claims of the pod, each once */
    json_t *claims, *classes, *slices; /* all; not needed where its own are allocated */
    json_t *taint_rules;               /* likewise */
    int64_t now_us;                    /* wall clock */
};

/* Evaluates the selectors, which takes a bounded time but is not for under a lock. Counts the lists. */
struct sched_devices *sched_devices_new(const json_t *pod, const struct sched_device_objects *objects);
void sched_devices_free(struct sched_devices *d);

/* In all that follows d may be NULL: the pod claims nothing. */

/* Why no node will do; NULL: one may. */
const char *sched_devices_refusal(const struct sched_devices *d);
/* Why this one will not; NULL: it will. */
const char *sched_devices_refuse(struct sched_devices *d, const struct sched_node *node);
/* How many better alternatives of its requests a node that will do lacks. */
int64_t sched_devices_shortfall(struct sched_devices *d, const struct sched_node *node);
/* The pod's claims as they are to be with the pod on a node that will do. A new list. */
json_t *sched_devices_assign(struct sched_devices *d, const json_t *pod, const struct sched_node *node);

/* Whether what was assigned consumes counters or capacity, which the API does not check. */
bool sched_devices_consume(const struct sched_devices *d);
/* Whether the pod must not be bound yet, since a driver is still to report the binding conditions of a
 * device. */
bool sched_devices_waiting(const json_t *assigned);

/* *out is the caller's. */
int sched_devices_read(struct sched_devices **out, struct client *client, const json_t *pod, struct err *err);
/* Writes what sched_devices_assign has made. ERR_CONFLICT: somebody was faster. */
int sched_devices_write(const struct sched_devices *d, struct client *client, const json_t *assigned,
                        struct err *err);
/* For a pod that fits nowhere: gives back what an earlier attempt has left it, and which ties it to a node.
 */
int sched_devices_give_back(const struct sched_devices *d, struct client *client, const json_t *pod,
                            struct err *err);

#endif
