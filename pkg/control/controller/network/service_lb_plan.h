/*
 * Decides which nodes act as the load balancer of which Service. A node serves all ports of a Service or
 * none, and each port for only one Service: the one that already has it, otherwise the oldest. Services that
 * get an address from a pool are left to service_pool_plan.h. Pure.
 */
#ifndef KATENA_CONTROLLER_SERVICE_LB_PLAN_H
#define KATENA_CONTROLLER_SERVICE_LB_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define SERVICE_LB_SERVED "OnNodes" /* the reason of the condition when all is well */

struct service_lb_view {
    const json_t *services;   /* array: those of service_lb_concerns */
    const json_t *nodes;      /* array */
    const json_t *slices;     /* array: of the Services of service_lb_needs_slices */
    json_t *host_ports;       /* "ns/pod" to its service_lb_host_ports */
    const json_t *addresses;  /* the ConfigMap of helpers/cluster_addresses.h; may be NULL */
    const json_t *api_slices; /* array: of the Service `kubernetes`; may be NULL */
    int64_t now_us;
};

/* Whether a Service is of the type, or still has a status from when it was. */
bool service_lb_concerns(const json_t *service);
bool service_lb_needs_slices(const json_t *service);
/* Whether it is left to another load balancer: by its class, or since that has written its status. */
bool service_lb_is_foreign(const json_t *service);

#define SERVICE_LB_PORT_KEY_MAX 32
/* "80/TCP", with the number from this member of the port. Returns out. */
char *service_lb_port_key(char out[SERVICE_LB_PORT_KEY_MAX], const json_t *port, const char *member);
/* A Service's ports as its status names them, in a new array. */
json_t *service_lb_status_ports(const json_t *service);

/* What a pod takes of its node's ports, as a new value; NULL: nothing. */
json_t *service_lb_host_ports(const json_t *pod);

/* The Services whose status is to be another, with that status, in a new array. */
json_t *service_lb_plan(const struct service_lb_view *view);

#endif
