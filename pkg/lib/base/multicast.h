/*
 * A multicast group on each link of this host, except for those that katena created. No packet crosses a
 * router. The sockets are bound to the group, so they take no packets from another program on the same port.
 *
 * Does I/O; one thread. A link on which an operation fails is skipped.
 */
#ifndef KATENA_BASE_MULTICAST_H
#define KATENA_BASE_MULTICAST_H

#include "base/ip.h"

#include <netinet/in.h>

#define MULTICAST_LINKS_MAX 16
#define MULTICAST_DATAGRAM_MAX 1500

struct multicast_group {
    const char *addresses[IP_FAMILIES];
    int port;
    int hops;
    void (*prepare)(int fd); /* a new socket; may be NULL */
};

union multicast_place {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

/* An interface, in one family. */
struct multicast_link {
    unsigned index;
    struct ip address; /* of this host there */
    int fd;
};

struct multicast {
    const struct multicast_group *group;
    int fd; /* can be read when a link can */
    struct multicast_link links[MULTICAST_LINKS_MAX];
    size_t count;
};

struct multicast_datagram {
    const struct multicast_link *link; /* until the next multicast_follow */
    union multicast_place from;
    size_t len;
    uint8_t bytes[MULTICAST_DATAGRAM_MAX];
};

void multicast_open(struct multicast *m, const struct multicast_group *group); /* on no link yet */
void multicast_close(struct multicast *m);

/* Takes the links on which a server that is bound to this address is reached now. True: they are others. */
bool multicast_follow(struct multicast *m, const char *bind_address);

/* to NULL: to the group. */
void multicast_send(const struct multicast *m, const struct multicast_link *link,
                    const union multicast_place *to, const void *bytes, size_t len);
/* Does not wait; false: nothing has come. */
bool multicast_receive(const struct multicast *m, struct multicast_datagram *out);

#endif
