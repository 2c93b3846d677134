/* See neighbour.h. */
#include "base/neighbour.h"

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

static void add_source(struct message *m, const struct ip *from)
{
    size_t size = (size_t)from->bits / 8;
    const struct rtattr attribute = {(unsigned short)RTA_LENGTH(size), RTA_SRC};
    memcpy(m->rest + size, &attribute, sizeof(attribute));
    memcpy(m->rest + size + sizeof(attribute), from->bytes, size);
    m->route.rtm_src_len = (unsigned char)from->bits;
    m->head.nlmsg_len += attribute.rta_len;
}

/* from may be NULL. */
static bool ask_kernel(struct message *m, const struct ip *from, const struct ip *to, unsigned flags)
{
    size_t size = (size_t)to->bits / 8;
    *m = (struct message){.head = {.nlmsg_len = (uint32_t)(offsetof(struct message, rest) + size),
                                   .nlmsg_type = RTM_GETROUTE,
                                   .nlmsg_flags = NLM_F_REQUEST},
                          .route = {.rtm_family = (unsigned char)ip_family_domain(to->family),
                                    .rtm_dst_len = (unsigned char)to->bits,
                                    .rtm_flags = flags},
                          .first = {(unsigned short)RTA_LENGTH(size), RTA_DST}};
    memcpy(m->rest, to->bytes, sizeof(to->bytes));
    if (from)
        add_source(m, from);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return false;
    ssize_t n = send(fd, m, m->head.nlmsg_len, 0) > 0 ? recv(fd, m, sizeof(*m), MSG_DONTWAIT) : -1;
    close(fd);
    return n >= (ssize_t)m->head.nlmsg_len && m->head.nlmsg_type == RTM_NEWROUTE;
}

bool neighbour_at(const char *address)
{
    struct ip ip;
    struct message m;
    return ip_parse(&ip, address) && ask_kernel(&m, NULL, &ip, RTM_F_FIB_MATCH | RTM_F_LOOKUP_TABLE) &&
           is_direct(&m);
}

bool neighbour_route(struct ip_route *out, const struct ip *to)
{
    return neighbour_route_from(out, NULL, to);
}

bool neighbour_route_from(struct ip_route *out, const struct ip *from, const struct ip *to)
{
    struct message m;
    *out = (struct ip_route){0};
    if (!ask_kernel(&m, from, to, 0))
        return false;
    int left = (int)RTM_PAYLOAD(&m.head);
    for (const struct rtattr *a = RTM_RTA(NLMSG_DATA(&m)); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
        if (a->rta_type == RTA_OIF)
            memcpy(&out->interface, RTA_DATA(a), sizeof(out->interface));
        if (a->rta_type == RTA_PREFSRC)
            out->source = ip_from_bytes(to->family, RTA_DATA(a));
        if (a->rta_type == RTA_GATEWAY)
            out->gateway = ip_from_bytes(to->family, RTA_DATA(a));
        out->has_gateway |= a->rta_type == RTA_GATEWAY || a->rta_type == RTA_VIA;
    }
    return out->interface != 0;
}
