/* See multicast.h. */
#include "base/multicast.h"

#include "base/host_ip.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define OWN_INTERFACES "katena"

static union multicast_place group_on(const struct multicast_group *group, const struct multicast_link *link)
{
    union multicast_place place = {.six = {.sin6_family = (sa_family_t)ip_family_domain(link->address.family),
                                           .sin6_port = htons((uint16_t)group->port)}};
    if (link->address.family == IP_V6) {
        inet_pton(AF_INET6, group->addresses[IP_V6], &place.six.sin6_addr);
        place.six.sin6_scope_id = link->index;
    } else {
        inet_pton(AF_INET, group->addresses[IP_V4], &place.four.sin_addr);
    }
    return place;
}

static bool set_number(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

static bool join_four(const struct multicast_link *link, const union multicast_place *group, int hops)
{
    const struct ip_mreqn request = {.imr_multiaddr = group->four.sin_addr, .imr_ifindex = (int)link->index};
    return set_number(link->fd, IPPROTO_IP, IP_MULTICAST_ALL, 0) &&
           set_number(link->fd, IPPROTO_IP, IP_MULTICAST_TTL, hops) &&
           !setsockopt(link->fd, IPPROTO_IP, IP_MULTICAST_IF, &request, sizeof(request)) &&
           !setsockopt(link->fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &request, sizeof(request));
}

static bool join_six(const struct multicast_link *link, const union multicast_place *group, int hops)
{
    const struct ipv6_mreq request = {group->six.sin6_addr, link->index};
    return set_number(link->fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, hops) &&
           !setsockopt(link->fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &request, sizeof(request));
}

static void open_link(struct multicast *m, struct multicast_link link)
{
    const union multicast_place group = group_on(m->group, &link);
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = m->count};
    link.fd = socket(group.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (link.fd < 0)
        return;
    if (m->group->prepare)
        m->group->prepare(link.fd);
    if (set_number(link.fd, SOL_SOCKET, SO_REUSEADDR, 1) && !bind(link.fd, &group.any, sizeof(group)) &&
        (link.address.family == IP_V6 ? join_six : join_four)(&link, &group, m->group->hops) &&
        !epoll_ctl(m->fd, EPOLL_CTL_ADD, link.fd, &event))
        m->links[m->count++] = link;
    else
        close(link.fd);
}

static void close_links(struct multicast *m)
{
    while (m->count) {
        int fd = m->links[--m->count].fd;
        epoll_ctl(m->fd, EPOLL_CTL_DEL, fd, NULL); /* a child that is being started may have it, too */
        close(fd);
    }
}

static bool serves_at(const char *bind_address, const struct ip *address)
{
    static const struct ip link_local = {IP_V6, 10, {0xfe, 0x80}};
    struct ip bound;
    if (!ip_parse(&bound, bind_address) || ip_within(address, &link_local))
        return false;
    return ip_is_any(bind_address) ? bound.family == IP_V6 || address->family == IP_V4
                                   : ip_within(address, &bound);
}

/* Each with its first address. */
static size_t list_links(struct multicast_link out[MULTICAST_LINKS_MAX], const char *bind_address)
{
    const unsigned wanted = IFF_UP | IFF_MULTICAST, unwanted = IFF_LOOPBACK | IFF_POINTOPOINT;
    struct ifaddrs *all;
    size_t count = 0;
    if (ip_is_loopback(bind_address) || getifaddrs(&all))
        return 0;
    for (const struct ifaddrs *i = all; i && count < MULTICAST_LINKS_MAX; i = i->ifa_next) {
        struct multicast_link *link = &out[count], *first = out;
        if ((i->ifa_flags & (wanted | unwanted)) != wanted ||
            !strncmp(i->ifa_name, OWN_INTERFACES, strlen(OWN_INTERFACES)) ||
            !ip_from_socket(&link->address, i->ifa_addr) || !serves_at(bind_address, &link->address) ||
            host_ip_is_floating(i))
            continue;
        link->index = if_nametoindex(i->ifa_name);
        while (first < link && (first->index != link->index || first->address.family != link->address.family))
            first++;
        count += first == link && link->index;
    }
    freeifaddrs(all);
    return count;
}

bool multicast_follow(struct multicast *m, const char *bind_address)
{
    struct multicast_link now[MULTICAST_LINKS_MAX] = {0};
    size_t count = list_links(now, bind_address);
    bool same = count == m->count;
    for (size_t i = 0; same && i < count; i++)
        same = now[i].index == m->links[i].index && ip_within(&now[i].address, &m->links[i].address);
    if (same)
        return false;
    close_links(m);
    for (size_t i = 0; i < count; i++)
        open_link(m, now[i]);
    return true;
}

void multicast_open(struct multicast *m, const struct multicast_group *group)
{
    *m = (struct multicast){.group = group, .fd = epoll_create1(EPOLL_CLOEXEC)};
}

void multicast_close(struct multicast *m)
{
    close_links(m);
    if (m->fd >= 0)
        close(m->fd);
}

void multicast_send(const struct multicast *m, const struct multicast_link *link,
                    const union multicast_place *to, const void *bytes, size_t len)
{
    const union multicast_place place = to ? *to : group_on(m->group, link);
    sendto(link->fd, bytes, len, to ? MSG_DONTROUTE : 0, &place.any, sizeof(place));
}

bool multicast_receive(const struct multicast *m, struct multicast_datagram *out)
{
    struct epoll_event event;
    socklen_t size = sizeof(out->from);
    if (epoll_wait(m->fd, &event, 1, 0) != 1)
        return false;
    memset(&out->from, 0, sizeof(out->from));
    out->link = &m->links[event.data.u64];
    ssize_t n = recvfrom(out->link->fd, out->bytes, sizeof(out->bytes), 0, &out->from.any, &size);
    out->len = n > 0 ? (size_t)n : 0;
    return n >= 0;
}
