/* See vip_link.h. The frames are not IP packets, so no firewall on a host drops them, and no router forwards
 * them. */
#include "vip/vip_link.h"

#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define ETHERTYPE_ELECTION 0x88b5 /* IEEE 802: for local use */
#define HOP_LIMIT_ON_LINK 255

static const uint8_t group[ETH_ALEN] = {0x03, 'k', 'a', 't', 'e', 'n'}; /* multicast, locally administered */
static const uint8_t broadcast[ETH_ALEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

int vip_link_open(struct err *err)
{
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ETHERTYPE_ELECTION));
    if (fd < 0)
        err_set_errno(err, "cannot open a packet socket");
    return fd;
}

/* ---- interfaces ---- */

/* Returns why the interface is of no use; NULL: it is, and has this MAC address. */
static const char *read_interface(uint8_t mac[ETH_ALEN], int fd, unsigned interface)
{
    struct ifreq request = {.ifr_ifindex = (int)interface};
    if (ioctl(fd, SIOCGIFNAME, &request) || ioctl(fd, SIOCGIFFLAGS, &request) ||
        !(request.ifr_flags & IFF_RUNNING))
        return "the link of its subnet is down";
    if (request.ifr_flags & IFF_NOARP || ioctl(fd, SIOCGIFHWADDR, &request) ||
        request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
        return "the interface of its subnet is not Ethernet";
    memcpy(mac, request.ifr_hwaddr.sa_data, ETH_ALEN);
    return NULL;
}

/* The first address of a subnet, and in IPv4 the last one, are not for hosts. */
static bool is_host_in(const struct ip *address, const struct host_ip *own)
{
    int zeros = 0, ones = 0;
    if (own->floating || own->address.family != address->family)
        return false;
    for (int i = 0; i < address->bits; i++) {
        int mask = 0x80 >> i % 8, bit = address->bytes[i / 8] & mask;
        if (i >= own->prefix)
            ++*(bit ? &ones : &zeros);
        else if (bit != (own->address.bytes[i / 8] & mask))
            return false;
    }
    return ones && (zeros || address->family == IP_V6);
}

struct vip_place vip_link_find(int fd, const struct host_ip *ips, size_t count, const struct ip *address)
{
    struct vip_place place = {.why_not = "it is not a host address in any subnet of this node"};
    uint8_t mac[ETH_ALEN];
    for (const struct host_ip *own = ips; own < ips + count && !place.interface; own++) {
        if (!is_host_in(address, own))
            continue;
        place.why_not = read_interface(mac, fd, own->interface);
        place.interface = place.why_not ? 0 : own->interface;
    }
    for (const struct host_ip *own = ips; own < ips + count; own++) {
        if (memcmp(&own->address, address, sizeof(*address)) != 0)
            continue;
        if (!own->floating)
            return (struct vip_place){.why_not = "this host already has it as an address of its own"};
        place.present |= own->interface == place.interface;
    }
    return place;
}

/* ---- frames ---- */

static void send_frame(int fd, unsigned interface, uint16_t type, const uint8_t to[ETH_ALEN],
                       const void *bytes, size_t len)
{
    struct sockaddr_ll link = {.sll_family = AF_PACKET,
                               .sll_protocol = htons(type),
                               .sll_ifindex = (int)interface,
                               .sll_halen = ETH_ALEN};
    memcpy(link.sll_addr, to, ETH_ALEN);
    sendto(fd, bytes, len, 0, (struct sockaddr *)&link, sizeof(link));
}

void vip_link_join(int fd, unsigned interface)
{
    struct packet_mreq request = {
        .mr_ifindex = (int)interface, .mr_type = PACKET_MR_MULTICAST, .mr_alen = ETH_ALEN};
    memcpy(request.mr_address, group, ETH_ALEN);
    setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request, sizeof(request));
}

void vip_link_send(int fd, unsigned interface, const void *bytes, size_t len)
{
    send_frame(fd, interface, ETHERTYPE_ELECTION, group, bytes, len);
}

size_t vip_link_receive(int fd, unsigned *interface, void *bytes, size_t size)
{
    struct sockaddr_ll link = {0};
    ssize_t len = recvfrom(fd, bytes, size, 0, (struct sockaddr *)&link, &(socklen_t){sizeof(link)});
    *interface = (unsigned)link.sll_ifindex;
    return len > 0 ? (size_t)len : 0;
}

/* ---- announcements ---- */

static void send_arp(int fd, unsigned interface, const struct ip *address, const uint8_t mac[ETH_ALEN])
{
    struct ether_arp request = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
                                           sizeof(request.arp_spa), htons(ARPOP_REQUEST)}};
    memcpy(request.arp_sha, mac, ETH_ALEN);
    memcpy(request.arp_spa, address->bytes, sizeof(request.arp_spa));
    memcpy(request.arp_tpa, address->bytes, sizeof(request.arp_tpa));
    send_frame(fd, interface, ETH_P_ARP, broadcast, &request, sizeof(request));
}

/* The kernel fills in the checksum. */
static void send_advertisement(unsigned interface, const struct ip *address, const uint8_t mac[ETH_ALEN])
{
    struct {
        struct nd_neighbor_advert advert;
        struct nd_opt_hdr option;
        uint8_t mac[ETH_ALEN];
    } packet = {.advert.nd_na_hdr.icmp6_type = ND_NEIGHBOR_ADVERT, .option = {ND_OPT_TARGET_LINKADDR, 1}};
    const struct sockaddr_in6 all_nodes = {
        .sin6_family = AF_INET6, .sin6_addr.s6_addr = {0xff, 0x02, [15] = 1}, .sin6_scope_id = interface};
    const int hops = HOP_LIMIT_ON_LINK, loop = 0;
    packet.advert.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
    memcpy(&packet.advert.nd_na_target, address->bytes, sizeof(address->bytes));
    memcpy(packet.mac, mac, ETH_ALEN);
    int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6);
    if (fd < 0)
        return;
    setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops));
    setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &loop, sizeof(loop));
    sendto(fd, &packet, sizeof(packet), 0, (const struct sockaddr *)&all_nodes, sizeof(all_nodes));
    close(fd);
}

void vip_link_announce(int fd, unsigned interface, const struct ip *address)
{
    uint8_t mac[ETH_ALEN];
    if (read_interface(mac, fd, interface))
        return;
    if (address->family == IP_V4)
        send_arp(fd, interface, address, mac);
    else
        send_advertisement(interface, address, mac);
}

void vip_link_probe(int fd, struct vip_probe *probe, unsigned interface, const struct ip *address)
{
    uint8_t mac[ETH_ALEN];
    if (!read_interface(mac, fd, interface))
        vip_probe_send(probe, interface, mac, address);
}
