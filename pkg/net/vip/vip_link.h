/*
 * The Ethernet side of floating addresses: finds the interface for an address, sends and receives the frames
 * of elections, and announces a new holder. Does I/O; one thread. A frame that cannot be sent counts as lost.
 */
#ifndef KATENA_VIP_VIP_LINK_H
#define KATENA_VIP_VIP_LINK_H

#include "base/host_ip.h"
#include "vip/vip_probe.h"

/* Returns the socket that the other functions take, or -1. Needs CAP_NET_RAW. */
int vip_link_open(struct err *err);

struct vip_place {
    unsigned interface;  /* on the address' subnet; 0: this host cannot hold the address, … */
    const char *why_not; /* … for this reason, a static text */
    bool present;        /* the interface has it, as a floating address */
};
/* ips: those of host_ip_list. */
struct vip_place vip_link_find(int fd, const struct host_ip *ips, size_t count, const struct ip *address);

/* Lets the interface pass the frames of other nodes. */
void vip_link_join(int fd, unsigned interface);
void vip_link_send(int fd, unsigned interface, const void *bytes, size_t len);
/* Does not wait. Returns the length; 0: nothing has arrived. */
size_t vip_link_receive(int fd, unsigned *interface, void *bytes, size_t size);

/* Sends a gratuitous ARP request, or an unsolicited neighbor advertisement. */
void vip_link_announce(int fd, unsigned interface, const struct ip *address);
/* vip_probe_send from this interface. */
void vip_link_probe(int fd, struct vip_probe *probe, unsigned interface, const struct ip *address);

#endif
