/*
 * Scheduling simulation for `katena capacity`: what the controllers and the scheduler would do if nodes were
 * removed or pods added, run on a snapshot of the cluster. Pure.
 *
 * Outcomes are appended to a list: {pod, node} for a pod that is scheduled, {pod, reason} for one that is
 * not. Either has a `note` if there are further details.
 */
#ifndef KATENA_SCHEDULER_FORECAST_H
#define KATENA_SCHEDULER_FORECAST_H

#include "scheduler/claims.h"
#include "scheduler/snapshot.h"

/* What the snapshot is to have; NULL ends it. */
extern const struct client_resource *const forecast_resources[];

/* A new pod that is about to be bound. All is borrowed for the call. */
struct forecast_step {
    const json_t *pod;
    const struct sched_node *node;
    const struct sched_model *model;
    const struct sched_claims *claims; /* NULL: it has none; likewise the devices */
    struct sched_devices *devices;
};
typedef void forecast_step_fn(void *arg, const struct forecast_step *step);

/* These leave the snapshot as the cluster would be afterwards. */
void forecast_place(struct snapshot *world, const json_t *pods, json_t *outcomes);
void forecast_place_observed(struct snapshot *world, const json_t *pods, json_t *outcomes,
                             forecast_step_fn *on_step, void *arg);
void forecast_lose(struct snapshot *world, const json_t *node_names, json_t *outcomes);

/* Whether a pod stays on a node that is lost. */
bool forecast_stays(const json_t *pod);
/* On a pod, before forecast_lose: it is deleted by force when its node is lost. The value is its note. */
#define FORECAST_FORCED "katena.io/forced"

/* Takes a pod away, and frees the devices that it alone had. */
void forecast_remove(struct snapshot *world, const json_t *pod);

/* The pods that a workload would have, in a new list: as `sample`, which is its template as a pod. They take
 * the place of those that it has, and their claims are put into the snapshot. NULL: they are more than max.
 */
json_t *forecast_pods_of(struct snapshot *world, const json_t *workload, const json_t *sample, size_t max);

/* For the parts: makes the claims that a new pod brings along. */
void forecast__make_claims(struct snapshot *world, json_t *pod);
/* Binds an open claim; chosen NULL: to a volume that is made for the node. */
void forecast__give_volume(struct snapshot *world, const struct sched_claim *item, const json_t *chosen,
                           const char *node);
/* On a pod whose template names its node. */
#define FORECAST__PINNED "katena.io/pinned"

#endif
