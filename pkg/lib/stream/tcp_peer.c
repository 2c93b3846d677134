/* See tcp_peer.h. */
#include "stream/tcp_peer.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_MAX 1024

union address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

static void put_address(__be32 host[4], __be16 *port, const union address *address)
{
    if (address->any.sa_family == AF_INET)
        host[0] = address->four.sin_addr.s_addr;
    else
        memcpy(host, &address->six.sin6_addr, sizeof(address->six.sin6_addr));
    *port = address->four.sin_port; /* it has the same place in both */
}

static bool describe_peer(struct inet_diag_req_v2 *out, int fd)
{
    union address own = {.six.sin6_family = 0}, peer = own;
    if (getsockname(fd, &own.any, &(socklen_t){sizeof(own)}) ||
        (own.any.sa_family != AF_INET && own.any.sa_family != AF_INET6) ||
        getpeername(fd, &peer.any, &(socklen_t){sizeof(peer)}))
        return false;
    *out = (struct inet_diag_req_v2){.sdiag_family = (__u8)own.any.sa_family,
                                     .sdiag_protocol = IPPROTO_TCP,
                                     .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
    put_address(out->id.idiag_src, &out->id.idiag_sport, &peer);
    put_address(out->id.idiag_dst, &out->id.idiag_dport, &own);
    return true;
}

bool tcp_peer_has_closed(int fd)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {.head = {.nlmsg_len = sizeof(request),
                          .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                          .nlmsg_flags = NLM_F_REQUEST}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
        char attributes[ANSWER_MAX];
    } answer;
    int diag = describe_peer(&request.body, fd)
                   ? socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)
                   : -1;
    if (diag < 0)
        return false;
    /* The kernel answers within the call that sends. */
    bool is_known =
        send(diag, &request, sizeof(request), 0) > 0 &&
        recv(diag, &answer, sizeof(answer), MSG_DONTWAIT) >= (ssize_t)NLMSG_LENGTH(sizeof(answer.body)) &&
        answer.head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    close(diag);
    return is_known && answer.body.idiag_state == TCP_FIN_WAIT1;
}
