/* See neighbour.h. */
#include "base/neighbour.h"

#include "base/ip.h"

#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct message {
    struct nlmsghdr head;
    struct rtmsg route;
    struct rtattr first;
    uint8_t rest[1024];
};

/* The default route of a modem names no gateway, and still leads to one. */
static bool is_direct(const struct message *answer)
{
    int left = (int)RTM_PAYLOAD(&answer->head);
    for (const struct rtattr *a = RTM_RTA(NLMSG_DATA(answer)); RTA_OK(a, left); a = RTA_NEXT(a, left))
        if (a->rta_type == RTA_GATEWAY || a->rta_type == RTA_VIA || a->rta_type == RTA_MULTIPATH)
            return false;
    return answer->route.rtm_type == RTN_LOCAL ||
           (answer->route.rtm_dst_len > 0 && answer->route.rtm_table == RT_TABLE_MAIN);
}

bool neighbour_at(const char *address)
{
    struct ip ip;
    if (!ip_parse(&ip, address))
        return false;
    size_t size = (size_t)ip.bits / 8;
    struct message m = {.head = {.nlmsg_len = (uint32_t)(offsetof(struct message, rest) + size),
                                 .nlmsg_type = RTM_GETROUTE,
                                 .nlmsg_flags = NLM_F_REQUEST},
                        .route = {.rtm_family = (unsigned char)ip_family_domain(ip.family),
                                  .rtm_dst_len = (unsigned char)ip.bits,
                                  .rtm_flags = RTM_F_FIB_MATCH | RTM_F_LOOKUP_TABLE},
                        .first = {(unsigned short)RTA_LENGTH(size), RTA_DST}};
    memcpy(m.rest, ip.bytes, sizeof(ip.bytes));
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return false;
    ssize_t n = send(fd, &m, m.head.nlmsg_len, 0) > 0 ? recv(fd, &m, sizeof(m), MSG_DONTWAIT) : -1;
    close(fd);
    return n >= (ssize_t)m.head.nlmsg_len && m.head.nlmsg_type == RTM_NEWROUTE && is_direct(&m);
}
