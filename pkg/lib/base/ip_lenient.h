/*
 * Lenient parsing of IP addresses and networks, in every notation that the API accepts, as in Go: surrounding
 * white space is ignored, and an IPv4-mapped address (::ffff:10.0.0.1) is IPv4. Pure; text may be NULL.
 */
#ifndef KATENA_BASE_IP_LENIENT_H
#define KATENA_BASE_IP_LENIENT_H

#include "base/ip.h"

bool ip_parse_lenient(struct ip *out, const char *text);
bool ip_parse_network_lenient(struct ip *out, const char *text);

/* Whether an address is unspecified, loopback, link-local or link-local multicast: those that the API refuses
 * for endpoints and external IPs. */
bool ip_is_special(const struct ip *address);

#endif
