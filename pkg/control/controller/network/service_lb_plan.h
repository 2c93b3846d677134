/*
 * Which nodes are the load balancer of which Service. A node takes a Service with all its ports or not at
 * all, and each port for one Service only: the one that has it already, else the oldest. Pure.
 */
#ifndef KATENA_CONTROLLER_BALANCER_PLAN_H
#define KATENA_CONTROLLER_BALANCER_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define BALANCER_SERVED "OnNodes" /* the reason of the condition when all is well */

struct balancer_view {
    const json_t *services; /* array: those of balancer_concerns */
    const json_t *nodes;    /* array */
    const json_t *slices;   /* array: of the Services of balancer_needs_slices */
    json_t *host_ports;     /* "ns/pod" to its balancer_host_ports */
    int64_t now_us;
};

/* Whether a Service is of the type, or still has a status from when it was. */
bool balancer_concerns(const json_t *service);
bool balancer_needs_slices(const json_t *service);

/* What a pod takes of its node's ports, as a new value; NULL: nothing. */
json_t *balancer_host_ports(const json_t *pod);

/* The Services whose status is to be another, with that status, in a new array. */
json_t *balancer_plan(const struct balancer_view *view);

#endif
