/* The nodes that serve Gateways, and the addresses at which a Gateway is reachable. Pure. */
#ifndef KATENA_INGRESS_GATEWAY_ADDRESSES_H
#define KATENA_INGRESS_GATEWAY_ADDRESSES_H

#include "ingress/plan.h"

/* Whether a list in the form of NETWORK_GATEWAY_PORTS, which may be NULL, has a socket. */
bool gateway_sockets_have(const char *sockets, int socket);

/* The ready Nodes that serve a socket (0: any), as a new array in the order of their names. */
json_t *gateway_nodes(const struct ingress_world *world, int socket);

/* Whether there is a pool, and the Gateway does not ask for the addresses of the nodes. */
bool gateway_has_own_address(const struct ingress_world *world, const json_t *gateway);

/* The values of spec.addresses in their one spelling, as a new array. */
json_t *gateway_requested_addresses(const json_t *gateway);

/* Where a Gateway is reachable, as a new array; only where it has asked to be, if it has. */
json_t *gateway_addresses(const struct ingress_world *world, const struct gateway *gateway);

/* Of an array of Nodes, borrowed; NULL: all are agents. */
const json_t *gateway_first_server(const json_t *nodes);

#endif
