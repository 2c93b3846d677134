/*
 * Route lookups on this host: whether an address is on the same subnet, and the route to it. Does I/O, but
 * sends no packets; any thread.
 */
#ifndef KATENA_BASE_NEIGHBOUR_H
#define KATENA_BASE_NEIGHBOUR_H

#include "base/ip.h"

#include <stdbool.h>

/* Whether it is this host's, or in a network that the host is part of: no router is between. False for NULL,
 * and for what is no address. */
bool neighbour_at(const char *address);

struct ip_route {
    unsigned interface; /* its index */
    struct ip source;
    bool has_gateway;
    struct ip gateway; /* zeros if it is of the other family */
};
/* The way that a packet to this address would take. False: there is none. */
bool neighbour_route(struct ip_route *out, const struct ip *to);
/* The same for a packet from an address of this host, which routing rules may treat differently. */
bool neighbour_route_from(struct ip_route *out, const struct ip *from, const struct ip *to);

#endif
