/*
 * Asks a link whether some host already has an address: by an ARP probe (RFC 5227), or a neighbor
 * solicitation. Does I/O, but never waits; one thread. A probe that cannot be sent finds nobody.
 */
#ifndef KATENA_VIP_VIP_PROBE_H
#define KATENA_VIP_VIP_PROBE_H

#include "base/ip.h"

#define VIP_MAC_SIZE 6

/* Its sockets are open from the first probe until vip_probe_close. */
struct vip_probe {
    int fds[IP_FAMILIES];
};
#define VIP_PROBE_INIT ((struct vip_probe){{-1, -1}})

struct vip_probe_reply {
    struct ip address;
    unsigned interface;
    uint8_t mac[VIP_MAC_SIZE]; /* zeros: the host has not named it */
};

/* mac: that of the interface. */
void vip_probe_send(struct vip_probe *probe, unsigned interface, const uint8_t mac[VIP_MAC_SIZE],
                    const struct ip *address);
/* False: no more has arrived. Replies to the host's other requests are among them. */
bool vip_probe_receive(const struct vip_probe *probe, struct vip_probe_reply *out);
void vip_probe_close(struct vip_probe *probe);

#endif
