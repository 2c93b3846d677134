/*
 * The statuses of GatewayClasses, Gateways and routes. Pure. Each function returns the status that an object
 * should have, which is the caller's, or NULL if it has that already. What others have written stays.
 */
#ifndef KATENA_INGRESS_GATEWAY_STATUS_H
#define KATENA_INGRESS_GATEWAY_STATUS_H

#include "ingress/plan.h"

json_t *gateway_class_status(const json_t *class, int64_t now_us);

/* failure: why its Service could not be written; may be NULL. */
json_t *gateway_status(const struct ingress_world *world, const struct gateway *gateway, const char *failure,
                       int64_t now_us);

/* For a Gateway that has gone to another class: the status of a new one, unless its controller has written
 * one. */
json_t *gateway_released_status(const json_t *gateway, int64_t now_us);

/* parents: from the plan; NULL for a route without a Gateway of ours. */
json_t *gateway_route_status(const json_t *route, const json_t *parents, int64_t now_us);

#endif
