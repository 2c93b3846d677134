/*
 * Chooses the address by which a node is known, and decides when it has to take another
 * (docs/networking/address-changes.md). Any thread.
 */
#ifndef KATENA_HOST_ADDRESS_H
#define KATENA_HOST_ADDRESS_H

#include "host/host_state.h"

/* Where an address was found, from the worst to the best. */
enum host_address_rank {
    HOST_ADDRESS_LOOPBACK,
    HOST_ADDRESS_BRIDGE, /* mostly one of containers, which leads nowhere else */
    HOST_ADDRESS_INTERFACE,
    HOST_ADDRESS_DEFAULT_ROUTE,
};

struct host_address {
    struct ip ip;
    enum host_address_rank rank;
    char interface[IFNAMSIZ];
};

/* The best one that the host has now. It asks the kernel for the source of the default route, and sends
 * nothing. */
struct host_address host_address_find(const struct host_state *state, enum ip_family family);

/* Whether a node that has taken `current` is to take `best` now. `left` is the interface whose address it
 * had to give up earlier; "": none. Pure. */
bool host_address_is_replaced(const struct host_state *state, const struct host_address *current,
                              const struct host_address *best, const char *left);

/* The MAC address of the one interface that has these addresses, one or two with a comma. It points into the
 * state; NULL: there is none. Pure. */
const char *host_mac_of(const struct host_state *state, const char *addresses);

/* The lowest MTU of the interfaces with these addresses; 0: none has one of them. Pure. */
int host_mtu_of(const struct host_state *state, const char *addresses);

#endif
