/* What katena capacity asks a node, and what it knows beside the scheduler. */
#ifndef KATENA_CMD_CAPACITY_H
#define KATENA_CMD_CAPACITY_H

#include "remote.h"

#include "scheduler/forecast.h"

int capacity_read_cluster(struct remote *remote, struct snapshot *world, struct err *err);

/* Appends the pods that the workloads of a file would have, and puts its claims and classes into the world.
 * The API judges and completes all of them in dry runs. namespace is for objects that name none. */
int capacity_read_manifest(struct remote *remote, struct snapshot *world, const char *path,
                           const char *namespace, json_t *pods, struct err *err);

/* Adds the Reputation to the world, if there is one. A failure is only a warning. */
void capacity_read_reputation(struct remote *remote, struct snapshot *world);

/* Runs forecast_place, and adds the recommendations and the costs to the object advice. */
void capacity_advise(struct remote *remote, struct snapshot *world, const json_t *pods, json_t *outcomes,
                     json_t *advice);
void capacity_print_advice(const json_t *advice);

/* Before forecast_lose: puts the kept volumes of these nodes where they would go on. */
void capacity_move_kept(struct snapshot *world, const json_t *lost);

#endif
