/*
 * Changes links, addresses and default routes in the calling thread's network namespace. Each function
 * returns 0 or an errno. Needs CAP_NET_ADMIN; any thread.
 */
#ifndef KATENA_HOST_LINKS_H
#define KATENA_HOST_LINKS_H

#include "base/ip.h"

/* Both are up when they return. Unless mac is a valid one, a MAC address follows from the name, so that
 * neighbours' caches stay right when a link is made again. mtu 0 is Ethernet's. */
int host_link_add_bridge(const char *name, const char *mac, int mtu);
/* The peer is made in the network namespace of this descriptor, and is down. */
int host_link_add_veth(const char *name, unsigned bridge, int mtu, const char *peer, int peer_namespace);
int host_link_remove(const char *name);

int host_link_set_up(unsigned index);
int host_link_set_mtu(unsigned index, int mtu);
/* Has a bridge pass its packets through netfilter, also if the sysctls bridge-nf-call-* are off. */
int host_link_filter_bridge(const char *name);
/* Makes it a port of a bridge, in hairpin mode as the port of a pod is. */
int host_link_attach(unsigned index, unsigned bridge);

/* The address is usable at once, without duplicate address detection. */
int host_link_add_address(unsigned index, const struct ip *address, int prefix);
int host_link_remove_address(unsigned index, const struct ip *address, int prefix);
int host_link_add_default_route(const struct ip *gateway);

#endif
