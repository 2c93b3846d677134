/*
 * Assigns addresses of the pools to Services of type LoadBalancer (docs/networking/load-balancers.md). A
 * Service keeps what it has; then come those that ask for an address, and then the rest. The plan covers all
 * Services, so it also resolves an address that two sides of a partition have assigned. Pure.
 */
#ifndef KATENA_CONTROLLER_SERVICE_POOL_PLAN_H
#define KATENA_CONTROLLER_SERVICE_POOL_PLAN_H

#include "controller/network/service_lb_plan.h"

#define SERVICE_POOL_ASSIGNED "Assigned" /* the reason of the condition when all is well */

/* services: copies of those that no other load balancer has, in the order of precedence. Writes the status of
 * those that use a pool, and removes ADDRESS_POOL_CONDITION and the addresses from the rest. */
void service_pool_plan(const struct service_lb_view *view, json_t *services);

#endif
