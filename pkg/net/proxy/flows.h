/*
 * Cleanup of stale conntrack entries. The kernel translates a whole flow as it did its first packet. A TCP
 * client notices when that destination is dead; one that keeps sending datagrams from the same port does not,
 * and they would be lost forever: sent to an endpoint that is gone or, if the flow began before the Service
 * existed, to an address that nobody has. So flows to Services that lead to none of their endpoints are
 * deleted, and the next datagram gets a current endpoint.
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
