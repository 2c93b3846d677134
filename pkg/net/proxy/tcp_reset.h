/*
 * Resets TCP connections that pass through this host, including those of idle clients. A client accepts a
 * reset only with the exact sequence number, which is not known here. So the flow is put into a set, whose
 * rule answers the client's next packet with a reset (ruleset.c), and the client is sent a SYN-ACK from the
 * Service's address, which makes it send such a packet (the challenge ACK of RFC 5961). Needs CAP_NET_ADMIN
 * and CAP_NET_RAW.
 */
#ifndef KATENA_PROXY_TCP_RESET_H
#define KATENA_PROXY_TCP_RESET_H

#include "proxy/conntrack.h"
#include "proxy/ruleset.h"

/* The flows are of the scope's family. */
int tcp_reset(const struct ruleset_scope *scope, const struct conntrack_flow *flows, size_t count,
              struct err *err);

#endif
