/*
 * Probes that look like the packets of pods: UDP between the first addresses of two nodes' pod networks,
 * which no pod has. They are sent to a next hop whatever the routes say, and received before the firewall, so
 * they test only the network in between. Needs CAP_NET_RAW; one thread; nothing blocks.
 */
#ifndef KATENA_PROXY_PATH_PROBE_H
#define KATENA_PROXY_PATH_PROBE_H

#include "base/err.h"
#include "base/ip.h"

struct path_probe {
    struct ip other; /* the other node's pod network */
    uint8_t message;
    uint64_t nonce;
    size_t size; /* of the IP packet; 0: the least */
};

struct path_sockets {
    struct ip own; /* pod network */
    int out, in;
    unsigned device; /* the index of an interface without a link layer */
};

int path_sockets_open(struct path_sockets *out, const struct ip *own, struct err *err);
void path_sockets_close(struct path_sockets *sockets);

/* next_hop NULL: through the device. */
void path_probe_send(const struct path_sockets *sockets, const struct path_probe *probe,
                     const struct ip *next_hop);
/* False: no more has arrived. Of `other`, only the address is set. */
bool path_probe_receive(const struct path_sockets *sockets, struct path_probe *out);

#endif
