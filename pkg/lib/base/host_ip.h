/*
 * The IP addresses of this host's interfaces, and floating addresses among them: those that move between
 * hosts. A floating address has no subnet, is deprecated so that the host does not choose it as a source, and
 * has a lifetime after which the kernel removes it.
 *
 * Does I/O, but sends no packets; any thread.
 */
#ifndef KATENA_BASE_HOST_IP_H
#define KATENA_BASE_HOST_IP_H

#include "base/err.h"
#include "base/ip.h"

struct ifaddrs;
struct nlmsghdr;

struct host_ip {
    struct ip address;
    int prefix; /* the length of its subnet's */
    unsigned interface;
    bool floating;
};

/* Returns how many there are. The caller frees *out. */
size_t host_ip_list(struct host_ip **out);
/* A non-blocking rtnetlink socket that gets the changes of IPv4 addresses and routes, and with six those of
 * IPv6 addresses. The caller closes it. -1: it cannot be opened. */
int host_ip_watch(bool six);
/* Reads a whole rtnetlink message. False: it is not about an address. */
bool host_ip_from_message(struct host_ip *out, const struct nlmsghdr *message);
/* Whether an entry of getifaddrs is a floating address. */
bool host_ip_is_floating(const struct ifaddrs *entry);

/* Adds a floating address, or renews its lifetime. Both need CAP_NET_ADMIN. */
int host_ip_add_floating(unsigned interface, const struct ip *address, unsigned lifetime_s, struct err *err);
void host_ip_remove_floating(unsigned interface, const struct ip *address);

#endif
