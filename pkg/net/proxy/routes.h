/*
 * Routes to the pods of other nodes: one per node and IP family, to its pod CIDR via its InternalIP. That
 * needs no daemon, but requires that the nodes share a subnet; the route to a node outside it leads into the
 * tunnel (tun.h). A node that also runs on this host needs no route: its bridge is local.
 *
 * While some Service accepts external clients, each other node also has a return path (ruleset_return.c): a
 * routing table with one route, to that node, and a rule that selects this table for the replies of this
 * node's pods that carry that node's mark. Endpoints in the host's network need more rules
 * (host_endpoints.h).
 *
 * The kernel needs a route before it applies the rules of Services. For a host without a default route, a
 * route to the Service network is in the table that IPv4 consults last. IPv6 has no such table, and gets it
 * by a rule. Behind a VPN that takes all traffic, the host gets the IPv4 route by a rule before the VPN's.
 *
 * Our routes and rules are recognized by their protocol number, and by their metric or table, so those of
 * other software, and of another node on this host, are left alone.
 */
#ifndef KATENA_PROXY_ROUTES_H
#define KATENA_PROXY_ROUTES_H

#include "base/err.h"
#include "host/host_state.h"
#include "proxy/ruleset.h"

#include <net/if.h>

#define ROUTES_PROTOCOL HOST_OWN_PROTOCOL
#define ROUTES_RULE_PRIORITY 107 /* of the rules for replies, unless another program's come before it */

enum route_kind {
    ROUTE_PODS,       /* to network by way of gateway */
    ROUTE_FAR,        /* to network through the tunnel */
    ROUTE_WIREGUARD,  /* to network through the device of wireguard.h */
    ROUTE_BACK,       /* by way of gateway, in the table for number; the network is all */
    ROUTE_FAR_BACK,   /* the same by the tunnel's interface with that number */
    ROUTE_RULE,       /* what comes from network with the mark number takes that table */
    ROUTE_OWN_RULE,   /* the same for a socket of this host, by RULESET_OWN */
    ROUTE_PORT_RULE,  /* what this host sends from port takes that table when it has no other route */
    ROUTE_LAST,       /* to network, when the host has no other route there */
    ROUTE_LAST_RULE,  /* what the host itself sends by IPv6 takes the table of that in the end */
    ROUTE_FIRST,      /* to network by IPv4, in a table of its own */
    ROUTE_FIRST_RULE, /* what the host itself sends by IPv4 takes that table before those of others */
};

/* Has no padding, and is 0 where its kind has nothing. */
struct route {
    enum route_kind kind;
    uint32_t number;
    uint32_t priority;       /* of a rule for replies in the kernel; a plan has it in struct routes */
    uint16_t protocol, port; /* IPPROTO_… */
    struct ip network, gateway;
};

struct routes {
    struct route *items; /* the owner frees it */
    size_t count;
    uint32_t rule_priority;
    struct ip bridge; /* its address, which as a gateway means: on the bridge */
};

/* The pods' networks that are behind the tunnel. */
struct far_networks {
    struct far_network {
        struct ip network;
        uint32_t way;   /* the number of the way back through that node; 0: it has none */
        char node[254]; /* "": a guest of this node */
    } * items;          /* the owner frees it */
    size_t count;
};

/* ---- routes_plan.c: pure ---- */

void routes_add(struct routes *routes, const struct route *route);

/* Whether a node's program sends answers back. Its Node still says so when it has gone back to an older one.
 */
typedef bool routes_able_fn(void *arg, const char *node);

/* The other nodes with which this one has a way back: a new PAIR (model.h) of [{number, pods, link,
 * gateway, allWays, hosts}] or, through the tunnel, {number, pods, interface}. able may be NULL. */
json_t *routes_ways_back(const struct proxy_model *m, const struct ruleset_options *options,
                         routes_able_fn *able, void *arg);

/* What is wanted. No route to pods leads out of the cluster's network, whatever a Node says. */
struct routes routes_plan(const struct proxy_model *m, const struct ruleset_options *options,
                          const json_t *ways);

struct far_networks routes_far(const struct proxy_model *m, const struct ruleset_options *options,
                               const json_t *ways);

/* The tunnel's interfaces have numbers: 0 is the one with its name, the others are those of ways back. Their
 * names end in ROUTES_WAY_DIGITS hexadecimal digits. Returns out. */
#define ROUTES_WAY_DIGITS 3
const char *routes_interface(char out[IFNAMSIZ], const char *tunnel, uint32_t number);

/* The node to which a packet of IP goes that the kernel has put into an interface. NULL: none. */
const char *routes_packet_to(const struct far_networks *far, uint32_t interface, const uint8_t *bytes,
                             size_t len);

/* The interface by which a node's packet comes in; -1: it is dropped. */
struct routes_home {
    struct ip_pair pods;
    struct pod_ranges cluster;
};
int routes_packet_from(const struct far_networks *far, const struct routes_home *home, const char *node,
                       const uint8_t *bytes, size_t len);

/* Tells of another node that has this one's pods' network, and had it first: two parts of a cut cluster gave
 * it away twice. NULL: there is none. The caller frees. */
char *routes_clash(const struct proxy_model *m, const char *node_name);

/* ---- routes.c: the kernel. metric differs between the nodes of a host ---- */

/* Brings the kernel to what is wanted, as far as it takes that, and adds the number of its changes to
 * *changes. tunnel and wireguard are the names of interfaces. Needs CAP_NET_ADMIN. */
int routes_apply(const struct routes *wanted, uint32_t metric, const char *tunnel, const char *wireguard,
                 size_t *changes, struct err *err);

#endif
