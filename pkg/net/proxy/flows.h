/*
 * The kernel translates a flow as it did its first packet. A TCP client notices when that leads nowhere; one
 * that sends datagrams from the same port again and again does not, and would send them nowhere for ever: to
 * an endpoint that is gone, or, when it began before there was a service, to an address that nobody has. So
 * the flows to services that lead to none of their endpoints are forgotten, and the next datagram finds one.
 */
#ifndef KATENA_PROXY_FLOWS_H
#define KATENA_PROXY_FLOWS_H

#include "proxy/conntrack.h"

#include <jansson.h>

struct ifaddrs;

/* The name of the Service's port that a flow was sent to, in a result of ruleset_destinations; NULL: none.
 * here: the addresses of this host. */
const char *flows_port_of(const json_t *destinations, const struct ifaddrs *here,
                          const struct conntrack_flow *flow);
/* Whether the flow's endpoint is one of that port, which may be NULL. */
bool flows_has_endpoint(const json_t *destinations, const char *port, const struct conntrack_flow *flow);

/* before and now: of ruleset_destinations for UDP; before is NULL at the start. Does nothing when they are
 * alike. Needs CAP_NET_ADMIN. */
int flows_forget(enum ip_family family, const json_t *before, const json_t *now, struct err *err);

#endif
