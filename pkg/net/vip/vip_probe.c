/* See vip_probe.h. */
#include "vip/vip_probe.h"

#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <string.h>
#include <unistd.h>

#define SOCKET_FLAGS (SOCK_CLOEXEC | SOCK_NONBLOCK)
#define HOP_LIMIT_ON_LINK 255
#define SKIPPED_MAX 256 /* packets that are no replies, in one call */

/* A solicitation and an advertisement have the same layout. */
struct neighbor_message {
    struct nd_neighbor_solicit head;
    struct nd_opt_hdr option;
    uint8_t mac[ETH_ALEN];
};

/* ---- IPv4 ---- */

/* Without a sender's address, so that it changes no host's cache. */
static void send_arp(int fd, unsigned interface, const uint8_t mac[ETH_ALEN], const struct ip *address)
{
    struct ether_arp request = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
                                           sizeof(request.arp_spa), htons(ARPOP_REQUEST)}};
    const struct sockaddr_ll all = {.sll_family = AF_PACKET,
                                    .sll_protocol = htons(ETH_P_ARP),
                                    .sll_ifindex = (int)interface,
                                    .sll_halen = ETH_ALEN,
                                    .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
    memcpy(request.arp_sha, mac, ETH_ALEN);
    memcpy(request.arp_tpa, address->bytes, sizeof(request.arp_tpa));
    sendto(fd, &request, sizeof(request), 0, (const struct sockaddr *)&all, sizeof(all));
}

static bool receive_arp(int fd, struct vip_probe_reply *out)
{
    struct ether_arp reply;
    struct sockaddr_ll from = {0};
    for (int i = 0; fd >= 0 && i < SKIPPED_MAX; i++) {
        ssize_t len =
            recvfrom(fd, &reply, sizeof(reply), 0, (struct sockaddr *)&from, &(socklen_t){sizeof(from)});
        if (len < 0)
            break;
        if (len != sizeof(reply) || reply.arp_op != htons(ARPOP_REPLY) || reply.arp_pro != htons(ETH_P_IP))
            continue;
        *out = (struct vip_probe_reply){.address = ip_from_bytes(IP_V4, reply.arp_spa),
                                        .interface = (unsigned)from.sll_ifindex};
        memcpy(out->mac, reply.arp_sha, ETH_ALEN);
        return true;
    }
    return false;
}

/* ---- IPv6 ---- */

static int open_icmp(void)
{
    const int hops = HOP_LIMIT_ON_LINK, off = 0, on = 1;
    struct icmp6_filter filter;
    int fd = socket(AF_INET6, SOCK_RAW | SOCKET_FLAGS, IPPROTO_ICMPV6);
    if (fd < 0)
        return fd;
    ICMP6_FILTER_SETBLOCKALL(&filter);
    filter.icmp6_filt[ND_NEIGHBOR_ADVERT / 32] &= ~(UINT32_C(1) << ND_NEIGHBOR_ADVERT % 32);
    setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof(filter));
    setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops));
    setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &off, sizeof(off));
    setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof(on));
    return fd;
}

/* To the solicited-node multicast address, which ends like the target. */
static void send_solicitation(int fd, unsigned interface, const uint8_t mac[ETH_ALEN],
                              const struct ip *address)
{
    struct neighbor_message message = {.head.nd_ns_hdr.icmp6_type = ND_NEIGHBOR_SOLICIT,
                                       .option = {ND_OPT_SOURCE_LINKADDR, 1}};
    struct sockaddr_in6 group = {.sin6_family = AF_INET6,
                                 .sin6_addr.s6_addr = {0xff, 0x02, [11] = 1, 0xff},
                                 .sin6_scope_id = interface};
    memcpy(&group.sin6_addr.s6_addr[13], &address->bytes[13], 3);
    memcpy(&message.head.nd_ns_target, address->bytes, sizeof(address->bytes));
    memcpy(message.mac, mac, ETH_ALEN);
    sendto(fd, &message, sizeof(message), 0, (const struct sockaddr *)&group, sizeof(group));
}

static bool receive_advertisement(int fd, struct vip_probe_reply *out)
{
    struct neighbor_message advert = {0};
    struct in6_pktinfo arrival = {0};
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(arrival))];
    struct msghdr message = {.msg_iov = &(struct iovec){&advert, sizeof(advert)},
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    if (fd < 0 || recvmsg(fd, &message, 0) < 0)
        return false;
    if (message.msg_controllen >= CMSG_LEN(sizeof(arrival)))
        memcpy(&arrival, control + CMSG_LEN(0), sizeof(arrival));
    *out = (struct vip_probe_reply){.address = ip_from_bytes(IP_V6, &advert.head.nd_ns_target),
                                    .interface = arrival.ipi6_ifindex};
    if (advert.option.nd_opt_type == ND_OPT_TARGET_LINKADDR)
        memcpy(out->mac, advert.mac, ETH_ALEN);
    return true;
}

/* ---- both ---- */

void vip_probe_send(struct vip_probe *probe, unsigned interface, const uint8_t mac[VIP_MAC_SIZE],
                    const struct ip *address)
{
    int *fd = &probe->fds[address->family];
    if (*fd < 0)
        *fd = address->family == IP_V4 ? socket(AF_PACKET, SOCK_DGRAM | SOCKET_FLAGS, htons(ETH_P_ARP))
                                       : open_icmp();
    if (*fd >= 0)
        (address->family == IP_V4 ? send_arp : send_solicitation)(*fd, interface, mac, address);
}

bool vip_probe_receive(const struct vip_probe *probe, struct vip_probe_reply *out)
{
    return receive_arp(probe->fds[IP_V4], out) || receive_advertisement(probe->fds[IP_V6], out);
}

void vip_probe_close(struct vip_probe *probe)
{
    for (size_t i = 0; i < IP_FAMILIES; i++)
        if (probe->fds[i] >= 0)
            close(probe->fds[i]);
    *probe = VIP_PROBE_INIT;
}
