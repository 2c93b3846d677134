/* Finds the Service that a packet or a connection is for. Pure. */
#ifndef KATENA_SLEEP_PACKET_H
#define KATENA_SLEEP_PACKET_H

#include "proxy/conntrack.h"

#include <jansson.h>

/* Reads client, destination and protocol from the beginning of an IPv4 or IPv6 packet. Returns the size of
 * the whole packet; 0: it is not TCP, UDP or SCTP, or its ports are not within len. */
size_t packet_parse(struct conntrack_flow *out, const uint8_t *bytes, size_t len);

/* The {service, held, endpoints} for its destination in the result of proxy_on_demand; NULL: none. */
const json_t *packet_route(const json_t *rules, const struct conntrack_flow *flow);

#endif
