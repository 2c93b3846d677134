/*
 * DNS queries over UDP. An answer is sent from the address at which the query arrived, which the kernel then
 * translates back to the one that the client used.
 */
#include "dns/dns_internal.h"

#include <string.h>
#include <sys/socket.h>

#define QUESTION_MAX 4096
#define AT_ONCE 32 /* then others have their turn */

/* Room for the one control message that comes and goes. */
union control {
    struct cmsghdr head;
    char bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

static ssize_t receive(int fd, struct dns_client *client, char bytes[QUESTION_MAX])
{
    union control control;
    struct iovec part = {bytes, QUESTION_MAX};
    struct msghdr message = {.msg_name = &client->address,
                             .msg_namelen = sizeof(client->address),
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof(control)};
    ssize_t n = recvmsg(fd, &message, MSG_DONTWAIT);
    for (struct cmsghdr *c = n < 0 ? NULL : CMSG_FIRSTHDR(&message); c; c = CMSG_NXTHDR(&message, c)) {
        if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO)
            client->local.four.ipi_spec_dst = ((struct in_pktinfo *)(void *)CMSG_DATA(c))->ipi_spec_dst;
        if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO)
            memcpy(&client->local.six, CMSG_DATA(c), sizeof(client->local.six));
    }
    return n;
}

void dns_datagram_ready(struct loop_source *source)
{
    struct dns_server *dns =
        (struct dns_server *)(void *)((char *)source - offsetof(struct dns_server, datagrams));
    char bytes[QUESTION_MAX];
    for (int i = 0; i < AT_ONCE; i++) {
        struct dns_client client = {.connection = NULL};
        ssize_t n = receive(source->fd, &client, bytes);
        if (n < 0)
            return;
        dns_request(dns, &client, bytes, (size_t)n);
    }
}

void dns_datagram_send(struct dns_server *dns, const struct dns_client *client, const struct buf *bytes)
{
    union control control;
    memset(&control, 0, sizeof(control));
    union dns_socket_address to = client->address;
    bool six = to.any.sa_family == AF_INET6;
    size_t size = six ? sizeof(client->local.six) : sizeof(client->local.four);
    struct iovec part = {bytes->data, bytes->len};
    struct msghdr message = {.msg_name = &to,
                             .msg_namelen = sizeof(to),
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_SPACE(size)};
    control.head.cmsg_level = six ? IPPROTO_IPV6 : IPPROTO_IP;
    control.head.cmsg_type = six ? IPV6_PKTINFO : IP_PKTINFO;
    control.head.cmsg_len = CMSG_LEN(size);
    memcpy(CMSG_DATA(&control.head), &client->local, size);
    if (sendmsg(dns->datagrams.fd, &message, MSG_DONTWAIT) < 0)
        return; /* the client asks again */
}
