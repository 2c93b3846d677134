/* See host_links.h. */
#include "host/host_links.h"

#include "base/fnv.h"
#include "host/netlink_request.h"

#include <net/if.h>
#include <netinet/ether.h>

#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <string.h>
#include <sys/socket.h>

#define NEW (NLM_F_CREATE | NLM_F_EXCL)

static void put_u32(struct buf *request, uint16_t type, uint32_t value)
{
    netlink_put(request, type, &value, sizeof(value));
}

static void put_text(struct buf *request, uint16_t type, const char *text)
{
    netlink_put(request, type, text, strlen(text) + 1);
}

static void put_ip(struct buf *request, uint16_t type, const struct ip *ip)
{
    netlink_put(request, type, ip->bytes, (size_t)ip_family_bits(ip->family) / 8);
}

static int call(struct buf *request)
{
    return netlink_call(NETLINK_ROUTE, request, NULL, NULL);
}

static void begin_up(struct buf *request, uint16_t flags, unsigned index)
{
    const struct ifinfomsg head = {.ifi_index = (int)index, .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    netlink_begin(request, RTM_NEWLINK, flags, &head, sizeof(head));
}

/* A locally administered one. */
static struct ether_addr mac_from(uint64_t seed)
{
    struct ether_addr mac = {{0x02}};
    memcpy(mac.ether_addr_octet + 1, &seed, sizeof(mac) - 1);
    return mac;
}

static void put_identity(struct buf *request, const char *name, struct ether_addr mac, int mtu)
{
    put_text(request, IFLA_IFNAME, name);
    netlink_put(request, IFLA_ADDRESS, &mac, sizeof(mac));
    if (mtu)
        put_u32(request, IFLA_MTU, (uint32_t)mtu);
}

int host_link_add_bridge(const char *name, const char *mac, int mtu)
{
    struct ether_addr address;
    if (!mac || !ether_aton_r(mac, &address))
        address = mac_from(fnv64_text(FNV64_START, name));
    buf_auto struct buf request = BUF_INIT;
    begin_up(&request, NEW, 0);
    put_identity(&request, name, address, mtu);
    size_t info = netlink_nest(&request, IFLA_LINKINFO);
    put_text(&request, IFLA_INFO_KIND, "bridge");
    netlink_nest_end(&request, info);
    return call(&request);
}

int host_link_add_veth(const char *name, unsigned bridge, int mtu, const char *peer, int peer_namespace)
{
    buf_auto struct buf request = BUF_INIT;
    uint64_t seed = fnv64_text(FNV64_START, name);
    begin_up(&request, NEW, 0);
    put_identity(&request, name, mac_from(seed), mtu);
    put_u32(&request, IFLA_MASTER, bridge);
    size_t info = netlink_nest(&request, IFLA_LINKINFO);
    put_text(&request, IFLA_INFO_KIND, "veth");
    size_t data = netlink_nest(&request, IFLA_INFO_DATA), other = netlink_nest(&request, VETH_INFO_PEER);
    buf_append(&request, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    put_identity(&request, peer, mac_from(fnv64_text(seed, peer)), mtu);
    put_u32(&request, IFLA_NET_NS_FD, (uint32_t)peer_namespace);
    netlink_nest_end(&request, other);
    netlink_nest_end(&request, data);
    netlink_nest_end(&request, info);
    return call(&request);
}

int host_link_remove(const char *name)
{
    buf_auto struct buf request = BUF_INIT;
    netlink_begin(&request, RTM_DELLINK, 0, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    put_text(&request, IFLA_IFNAME, name);
    return call(&request);
}

int host_link_set_up(unsigned index)
{
    buf_auto struct buf request = BUF_INIT;
    begin_up(&request, 0, index);
    return call(&request);
}

int host_link_set_mtu(unsigned index, int mtu)
{
    buf_auto struct buf request = BUF_INIT;
    begin_up(&request, 0, index);
    put_u32(&request, IFLA_MTU, (uint32_t)mtu);
    return call(&request);
}

int host_link_filter_bridge(const char *name)
{
    buf_auto struct buf request = BUF_INIT;
    netlink_begin(&request, RTM_NEWLINK, 0, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    put_text(&request, IFLA_IFNAME, name);
    size_t info = netlink_nest(&request, IFLA_LINKINFO);
    put_text(&request, IFLA_INFO_KIND, "bridge");
    size_t data = netlink_nest(&request, IFLA_INFO_DATA);
    netlink_put(&request, IFLA_BR_NF_CALL_IPTABLES, &(uint8_t){1}, sizeof(uint8_t));
    netlink_put(&request, IFLA_BR_NF_CALL_IP6TABLES, &(uint8_t){1}, sizeof(uint8_t));
    netlink_nest_end(&request, data);
    netlink_nest_end(&request, info);
    return call(&request);
}

static int set_hairpin(unsigned index)
{
    buf_auto struct buf request = BUF_INIT;
    const struct ifinfomsg head = {.ifi_family = AF_BRIDGE, .ifi_index = (int)index};
    netlink_begin(&request, RTM_SETLINK, 0, &head, sizeof(head));
    size_t info = netlink_nest(&request, IFLA_PROTINFO);
    netlink_put(&request, IFLA_BRPORT_MODE, &(uint8_t){1}, sizeof(uint8_t));
    netlink_nest_end(&request, info);
    return call(&request);
}

int host_link_attach(unsigned index, unsigned bridge)
{
    buf_auto struct buf request = BUF_INIT;
    begin_up(&request, 0, index);
    put_u32(&request, IFLA_MASTER, bridge);
    return call(&request) ?: set_hairpin(index);
}

static int change_address(uint16_t type, unsigned index, const struct ip *address, int prefix)
{
    buf_auto struct buf request = BUF_INIT;
    const struct ifaddrmsg head = {.ifa_family = (uint8_t)ip_family_domain(address->family),
                                   .ifa_prefixlen = (uint8_t)prefix,
                                   .ifa_flags = address->family == IP_V6 ? IFA_F_NODAD : 0,
                                   .ifa_index = index};
    netlink_begin(&request, type, type == RTM_NEWADDR ? NEW : 0, &head, sizeof(head));
    put_ip(&request, IFA_LOCAL, address);
    put_ip(&request, IFA_ADDRESS, address);
    return call(&request);
}

int host_link_add_address(unsigned index, const struct ip *address, int prefix)
{
    return change_address(RTM_NEWADDR, index, address, prefix);
}

int host_link_remove_address(unsigned index, const struct ip *address, int prefix)
{
    return change_address(RTM_DELADDR, index, address, prefix);
}

int host_link_add_default_route(const struct ip *gateway)
{
    buf_auto struct buf request = BUF_INIT;
    const struct rtmsg head = {.rtm_family = (unsigned char)ip_family_domain(gateway->family),
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = RTPROT_BOOT,
                               .rtm_type = RTN_UNICAST};
    netlink_begin(&request, RTM_NEWROUTE, NEW, &head, sizeof(head));
    put_ip(&request, RTA_GATEWAY, gateway);
    return call(&request);
}
