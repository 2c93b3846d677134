/* The interface to the kernel's connection tracking (conntrack). Needs CAP_NET_ADMIN; any thread. */
#ifndef KATENA_PROXY_CONNTRACK_H
#define KATENA_PROXY_CONNTRACK_H

#include "base/err.h"
#include "base/ip.h"

struct conntrack_end {
    struct ip ip;
    uint16_t port;
};

struct conntrack_flow {
    struct conntrack_end client, destination; /* of its first packet */
    struct conntrack_end endpoint;            /* what the destination is translated to */
    uint8_t protocol;                         /* IPPROTO_… */
    bool closed;                              /* of TCP: both sides are done, or it was reset */
    bool reset;                               /* the latter */
    uint32_t timeout_s;                       /* what is left of it */
};

/* "IP . PORT"; returns out. */
#define CONNTRACK_END_MAX (IP_TEXT_MAX + 8)
char *conntrack_print(char out[CONNTRACK_END_MAX], const struct conntrack_end *end);

/* Returns for how many seconds at most the kernel is to keep the flow; 0 deletes it. */
typedef uint32_t conntrack_fn(void *arg, const struct conntrack_flow *flow);
#define CONNTRACK_KEEP UINT32_MAX

/* Calls fn for each flow of a family that has ports. */
int conntrack_visit(enum ip_family family, conntrack_fn *fn, void *arg, struct err *err);

#endif
