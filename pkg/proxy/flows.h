/*
 * The kernel translates a flow as it did its first packet. A TCP client notices when that leads nowhere; one
 * that sends datagrams from the same port again and again does not, and would send them nowhere for ever: to
 * an endpoint that is gone, or, when it began before there was a service, to an address that nobody has. So
 * the flows to services that lead to none of their endpoints are forgotten, and the next datagram finds one.
 */
#ifndef KATENA_PROXY_FLOWS_H
#define KATENA_PROXY_FLOWS_H

#include "base/err.h"
#include "base/ip.h"

#include <jansson.h>

/* before and now: {DESTINATION: {"IP . PORT" of each endpoint: …}} of all UDP ports of services, as
 * ruleset_udp_services gives them; before is NULL at the start. Does nothing when they are alike. Needs
 * CAP_NET_ADMIN. */
int flows_forget(enum ip_family family, const json_t *before, const json_t *now, struct err *err);

#endif
