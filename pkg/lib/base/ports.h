/*
 * The one table of the ports at which a node listens for other hosts or for pods. The listeners, the
 * reservations against Services, the exceptions in the host's firewall and `katena check` all take them from
 * here, and a test compares it with the open sockets and with docs/install/requirements.md. Pure.
 */
#ifndef KATENA_BASE_PORTS_H
#define KATENA_BASE_PORTS_H

#include <stdbool.h>
#include <stddef.h>

/* The first three are defaults of options. */
#define PORT_API 6443
#define PORT_PEERS 6444
#define PORT_KUBELET 10250
#define PORT_HTTP 80
#define PORT_HTTPS 443
#define PORT_MDNS 5353
#define PORT_WIREGUARD 51820
#define PORT_MIRRORS 51822
#define PORT_SHARES_FIRST 20490
#define PORT_SHARES_LAST 20745
/* The cluster DNS takes one port of this range, which is below those of Services and outgoing connections. */
#define PORT_DNS_FIRST 20000
#define PORT_DNS_LAST 29999

/* What a node runs. A port is 0 if it has no such listener. */
struct ports_node {
    int api, peers, kubelet;
    int dns; /* PORT_ANY: it runs, and its port is not known */
    bool http, https, multicast, wireguard, mirrors, shares;
};
#define PORT_ANY (-1)

enum port_flag {
    PORT_RESERVED = 1 << 0, /* no Service gets it at an address of the node */
    PORT_FOR_PODS = 1 << 1, /* pods reach it whatever the firewall's default is */
    PORT_REQUIRED = 1 << 2, /* the node does not start without it */
};

struct port_use {
    const char *name;     /* "api", as in messages and in the Node's annotation */
    const char *protocol; /* "tcp" or "udp" */
    int first, last;
    unsigned flags;
    const char *program; /* that has the socket; NULL: the kernel, or the port may be shared or replaced */
    const char *option;  /* that moves or removes it; NULL: none */
};

#define PORTS_MAX 12

/* The rows that apply to a node; returns how many. */
size_t ports_of(struct port_use out[PORTS_MAX], const struct ports_node *node);

/* The name of the row for which a port is reserved on every node, whatever it runs now; NULL: none. */
const char *ports_always_reserved(const char *protocol, int port);

#endif
