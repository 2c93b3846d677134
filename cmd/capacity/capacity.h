/* What katena capacity asks a node, and what it knows beside the scheduler. */
#ifndef KATENA_CMD_CAPACITY_H
#define KATENA_CMD_CAPACITY_H

#include "remote.h"

#include "scheduler/forecast.h"

int capacity_read_cluster(struct remote *remote, struct snapshot *world, struct err *err);

struct capacity_manifest {
    json_t *pods;   /* that its workloads would have */
    json_t *claims; /* {namespace, name} of its PersistentVolumeClaims */
};

/* Appends to the lists of the manifest, and puts its claims and classes into the world.
 * The API judges and completes all of them in dry runs. namespace is for objects that name none. */
int capacity_read_manifest(struct remote *remote, struct snapshot *world, const char *path,
                           const char *namespace, const struct capacity_manifest *manifest, struct err *err);

/* Adds the Reputation to the world, if there is one that the user may read. A failure is only a warning. */
void capacity_read_reputation(struct remote *remote, struct snapshot *world);

/* Runs forecast_place, and adds the recommendations and the costs to the object advice. */
void capacity_advise(struct remote *remote, struct snapshot *world, const struct capacity_manifest *manifest,
                     json_t *outcomes, json_t *advice);
void capacity_print_advice(const json_t *advice);

/* Before forecast_lose: puts the replicated volumes of these nodes where they would go on. */
void capacity_move_kept(struct snapshot *world, const json_t *lost);

#endif
