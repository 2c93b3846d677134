/* See dns_sockets.h. */
#include "dns/dns_sockets.h"

#include "base/fnv.h"
#include "base/ports.h"
#include "dns/dns_internal.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT_COUNT (PORT_DNS_LAST - PORT_DNS_FIRST + 1)
#define PORT_TRIES 400 /* more than are reserved */
#define BACKLOG 64

/* Of the family of the cluster's DNS address alone: the rules keep strangers away only there. */
static int open_socket(const char *served, int type, int port)
{
    bool six = ip_family_of(served) == IP_V6;
    /* Family and port are in the same places in both kinds. */
    union dns_socket_address address = {
        .six = {.sin6_family = six ? AF_INET6 : AF_INET, .sin6_port = htons((uint16_t)port)}};
    int fd = socket(address.any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
    if (six)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
    if (type == SOCK_STREAM)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    else
        setsockopt(fd, six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_RECVPKTINFO : IP_PKTINFO, &one,
                   sizeof(one));
    if (fd >= 0 && !bind(fd, &address.any, sizeof(address)) && (type == SOCK_DGRAM || !listen(fd, BACKLOG)))
        return fd;
    int why = errno;
    if (fd >= 0)
        close(fd);
    errno = why;
    return -1;
}

/* Takes a socket for datagrams, and opens one for streams at the same port; 0: it is taken or reserved, or
 * errno says what else is wrong. */
static int listen_beside(int out[CHANNEL_SOCKETS], const char *served, int datagrams)
{
    union dns_socket_address address = {.six.sin6_port = 0};
    socklen_t size = sizeof(address);
    bool bound = datagrams >= 0 && !getsockname(datagrams, &address.any, &size);
    int port = bound ? ntohs(address.six.sin6_port) : 0;
    out[0] = datagrams;
    out[1] = port && !ports_always_reserved("tcp", port) ? open_socket(served, SOCK_STREAM, port) : -1;
    if (out[1] < 0 && datagrams >= 0)
        close(datagrams);
    return out[1] < 0 ? 0 : port;
}

int dns_sockets_open_at(int out[CHANNEL_SOCKETS], const char *served, int port)
{
    return listen_beside(out, served, open_socket(served, SOCK_DGRAM, port));
}

/* A port that is the same after each restart, as long as nobody else has taken it: the kernel remembers for a
 * while where it sent a client's packets. */
int dns_sockets_open(int out[CHANNEL_SOCKETS], const struct dns_options *o, struct err *err)
{
    uint32_t h = fnv32(o->data_dir, strlen(o->data_dir));
    int port = o->datagrams_fd ? listen_beside(out, o->address, o->datagrams_fd) : 0;
    for (uint32_t i = 0; !port && i < PORT_TRIES; i++)
        port = dns_sockets_open_at(out, o->address, PORT_DNS_FIRST + (int)((h + i) % PORT_COUNT));
    if (!port)
        err_set_errno(err, "cannot listen for DNS queries from pods");
    return port;
}
