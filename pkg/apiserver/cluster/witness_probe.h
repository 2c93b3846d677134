/*
 * Probes whether a witness is reachable (docs/concepts/partitions.md), and finds the default one. Any thread.
 */
#ifndef KATENA_CLUSTER_WITNESS_PROBE_H
#define KATENA_CLUSTER_WITNESS_PROBE_H

#include "base/err.h"
#include "base/ip.h"

/* ERR_INVALID unless the text is IP, IP:PORT, [IPv6]:PORT, or one of the words of context/partition_config.h.
 */
int witness_check(const char *text, struct err *err);

/* With a port, the witness has to accept a TCP connection. Without, it has to answer an ICMP echo request,
 * or, on this host's link, an ARP request or a neighbour solicitation. Blocks for 1.5 s at most, or until
 * stop_fd (-1: none) can be read. */
int witness_probe(const char *witness, int stop_fd, struct err *err);

/* Whether a packet answers a probe. Pure. */
bool witness_is_icmp_reply(const uint8_t *packet, size_t len, enum ip_family family, uint64_t nonce);
bool witness_is_arp_reply(const uint8_t *packet, size_t len, const struct ip *witness);

/* The subnet of one of this host's addresses, and the default gateway. False unless that is on the same
 * interface. Sends nothing. */
bool witness_find_gateway(const char *own_address, struct ip *subnet, struct ip *gateway);

#endif
