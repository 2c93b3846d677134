/*
 * Finds the Ingresses of other controllers that still show an address of ours. That happens when the class
 * changes while no node can write the status, or when a merge replays a status after the change. Field
 * ownership tells, since the other controller may well have the same addresses. Only for the worker thread.
 */
#ifndef KATENA_INGRESS_STALE_STATUS_H
#define KATENA_INGRESS_STALE_STATUS_H

#include "client/client.h"
#include "ingress/plan.h"

#define INGRESS_FIELD_MANAGER "katena-ingress"

/* Returns their resourceVersions by their keys; the caller's. `checked` is the caller's cache, at first
 * empty. Sets *again if an Ingress could not be read. */
json_t *ingress_find_stale(struct client *client, const struct ingress_world *world, json_t *checked,
                           bool *again);

#endif
