/*
 * The Service through which a Gateway gets an address or a port. Pure. It is of type LoadBalancer, and its
 * endpoints are the nodes: haproxy listens on the Service's node ports, which no other Service can have.
 */
#ifndef KATENA_INGRESS_GATEWAY_SERVICE_H
#define KATENA_INGRESS_GATEWAY_SERVICE_H

#include "ingress/plan.h"

/* The caller frees it. */
char *gateway_service_name(const json_t *gateway);

/* 0: the Service, which may be NULL, has none for that port. */
int gateway_node_port(const json_t *service, int port);

/* Whether a Service was made here, for whichever Gateway. */
bool gateway_service_is_ours(const json_t *service);

/* False while the class for which a Gateway has got its Service is missing, as when it is being replaced. */
bool gateway_class_is_certain(const json_t *gateway, const json_t *service, const json_t *classes);

bool gateway_port_needs_service(const struct gateway *gateway, int port);

/* The Service to apply, the caller's. NULL: the Gateway needs none. */
json_t *gateway_service(const struct gateway *gateway);
bool gateway_service_is_current(const json_t *service, const json_t *wanted);

/* The EndpointSlices to apply for the Service that a Gateway has, as a new array. */
json_t *gateway_slices(const struct ingress_world *world, const struct gateway *gateway);
bool gateway_slice_is_current(const json_t *slice, const json_t *wanted);

#endif
