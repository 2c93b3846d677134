/*
 * The host's kernel settings (sysctls) and interface data that the proxy needs besides rules and routes. A
 * setting that the process is not allowed to change stays as it is.
 */
#ifndef KATENA_PROXY_HOST_SETTINGS_H
#define KATENA_PROXY_HOST_SETTINGS_H

#include "base/ip.h"

#include <jansson.h>

struct ifaddrs;

/* The name of the interface among all that has an address; NULL: none has. */
const char *host_interface(const struct ifaddrs *all, const struct ip *address);
/* The addresses of all interfaces, without floating ones, as a new array. */
json_t *host_addresses(void);
/* Replaces an address that is not this host's, such as its router's, by one that is. False: there is none. */
bool host_find_address(struct ip *address);

/* Has packets between two ports of a bridge pass the tables of a family (br_netfilter); false: they do not.
 */
bool host_filter_bridges(enum ip_family family);

/* Gives connection tracking the values of kube-proxy. A connection that one side has closed is kept for an
 * hour, so that a late answer still finds its way through a Service, and a silent one for a day; a timeout
 * that somebody has chosen stays. The table is only ever enlarged, and only from the host's own network
 * namespace, since its size is that of all. */
void host_tune_conntrack(void);

/* The MTU for pods: the smallest of the interfaces with these addresses (one, or two with a comma), and of
 * the default routes of their families, but no less than the pods' networks need. 0: none is below
 * Ethernet's. */
int host_pod_mtu(const char *addresses, const char *pod_cidr);

/* An interface stops listening to routers of IPv6 once the host forwards, and the default route ends some
 * minutes later. Has the one with this address go on listening, if it does. */
void host_keep_routers(const struct ip *address);

/* Turns on IP forwarding for a family, after host_keep_routers; false: it stays off. The CNI plugin would do
 * that only with the first pod, but a node without pods also passes traffic on to the pods of others. */
bool host_enable_forwarding(enum ip_family family);

/* Has the check of sources (rp_filter) at the interface with this address of IPv4 know of the ways back
 * (routes.h): it would drop packets of clients to which the host has another route, or none. */
void host_trust_ways_back(const struct ip *address);
void host_trust_ways_back_at(const char *interface);

/* Has a "too big" about a datagram of IPv6 change the route that its mark leads to. Else the way back of a
 * host's endpoint (host_endpoints.h) would never learn how narrow the path is. */
void host_reflect_marks(void);

/* Node ports on 127.0.0.1, where people try a service first. The kernel lets packets of a loopback address
 * leave the host, and their answers in, only when route_localnet says so. Then others could reach what
 * listens on loopback, too: the rules keep them away (ruleset.c), and have to be in force before. It is noted
 * in the data directory that it was off, and only then switched off again. */
void host_open_loopback(const char *data_dir);
void host_close_loopback(const char *data_dir);

#endif
