/* See witness_probe.h. Each probe uses new sockets, so that a response to an earlier one does not count. */
#include "cluster/witness_probe.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/neighbour.h"
#include "base/rand.h"
#include "context/partition_config.h"
#include "pack/flow.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_MS 1500 /* TCP sends its second SYN after a second */
#define RESEND_MS 300
#define HOP_LIMIT_ON_LINK 255 /* of neighbour discovery */

enum { ICMP_ECHOREPLY = 0, ICMP_ECHO = 8 }; /* netinet/ip_icmp.h has a struct ip of its own */

static const struct ip link_local = {IP_V6, 10, {0xfe, 0x80}};

struct target {
    struct ip ip;
    int port; /* 0: none */
    struct ip_route route;
    bool on_link;
};

/* ---- addresses ---- */

static bool parse_target(struct target *out, const char *text)
{
    *out = (struct target){.port = 0};
    if (ip_parse(&out->ip, text))
        return true;
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || !colon[1] || colon[1 + strspn(colon + 1, "0123456789")])
        return false;
    size_t bracket = *text == '[' && colon[-1] == ']';
    mem_auto char *host = mem_strndup(text + bracket, (size_t)(colon - text) - 2 * bracket);
    long port = strtol(colon + 1, NULL, 10);
    out->port = port <= UINT16_MAX ? (int)port : 0;
    return out->port && ip_parse(&out->ip, host) && (out->ip.family == IP_V6) == bracket;
}

/* Each host would reach itself, or anybody. */
static bool names_no_host(const struct ip *ip)
{
    char text[IP_TEXT_MAX];
    ip_print(text, ip);
    return ip_is_any(text) || ip_is_loopback(text) || ip->bytes[0] >= (ip->family == IP_V4 ? 224 : 255);
}

int witness_check(const char *text, struct err *err)
{
    struct target target;
    if (!strcmp(text, PARTITION_WITNESS_GATEWAY) || !strcmp(text, PARTITION_WITNESS_NONE))
        return 0;
    if (strlen(text) >= PARTITION_WITNESS_MAX || !parse_target(&target, text))
        return err_set(err, ERR_INVALID,
                       "a witness is IP, IP:PORT, " PARTITION_WITNESS_GATEWAY " or " PARTITION_WITNESS_NONE
                       ", not \"%.80s\" (names are not looked up, since DNS may be beyond the partition)",
                       text);
    if (names_no_host(&target.ip))
        return err_set(err, ERR_INVALID, "%s cannot be a witness: it has to be the same host for all nodes",
                       text);
    return 0;
}

static bool find_default_route(struct ip_route *out, enum ip_family family)
{
    static const char *const of_documentation[IP_FAMILIES] = {"192.0.2.1", "2001:db8::1"};
    struct ip far;
    return ip_parse(&far, of_documentation[family]) && neighbour_route(out, &far) && out->gateway.bits;
}

static struct ip subnet_of(struct ip address, const struct ip *mask)
{
    address.bits = 0;
    for (size_t i = 0; i < sizeof(address.bytes); i++) {
        address.bytes[i] &= mask->bytes[i];
        address.bits += __builtin_popcount(mask->bytes[i]);
    }
    return address;
}

bool witness_find_gateway(const char *own_address, struct ip *subnet, struct ip *gateway)
{
    struct ip own, address, mask;
    struct ip_route route;
    struct ifaddrs *all;
    if (!ip_parse(&own, own_address) || !find_default_route(&route, own.family) || getifaddrs(&all))
        return false;
    const struct ifaddrs *i = all;
    while (i && !(ip_from_socket(&address, i->ifa_addr) && !memcmp(&address, &own, sizeof(own))))
        i = i->ifa_next;
    bool found = i && if_nametoindex(i->ifa_name) == route.interface && ip_from_socket(&mask, i->ifa_netmask);
    freeifaddrs(all);
    if (found) {
        *subnet = subnet_of(own, &mask);
        *gateway = route.gateway;
    }
    return found;
}

/* A link-local address, as gateways of IPv6 have, is looked for on the link of the default route. */
static bool find_route(struct target *t)
{
    bool scoped = ip_within(&t->ip, &link_local);
    if (scoped ? !find_default_route(&t->route, IP_V6) : !neighbour_route(&t->route, &t->ip))
        return false;
    t->on_link = scoped || !t->route.has_gateway;
    return true;
}

/* Takes the socket; -1 and errno after a failure. */
static int connect_to(int fd, const struct target *t)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons((uint16_t)t->port)};
    struct sockaddr_in6 six = {
        .sin6_family = AF_INET6, .sin6_port = four.sin_port, .sin6_scope_id = t->route.interface};
    memcpy(&four.sin_addr, t->ip.bytes, sizeof(four.sin_addr));
    memcpy(&six.sin6_addr, t->ip.bytes, sizeof(six.sin6_addr));
    if (fd < 0)
        return -1;
    int rc = t->ip.family == IP_V4 ? connect(fd, (struct sockaddr *)&four, sizeof(four))
                                   : connect(fd, (struct sockaddr *)&six, sizeof(six));
    if (!rc || errno == EINPROGRESS)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

static int open_socket(int domain, int type, int protocol)
{
    return socket(domain, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
}

/* ---- TCP ---- */

/* A refusal is no answer: a firewall on this side may have sent it. */
static int probe_port(const struct target *t, int stop_fd, struct err *err)
{
    flow_auto_fd int fd = connect_to(open_socket(ip_family_domain(t->ip.family), SOCK_STREAM, 0), t);
    struct pollfd fds[] = {{fd, POLLOUT, 0}, {stop_fd, POLLIN, 0}};
    int error = fd < 0 ? errno : ETIMEDOUT;
    socklen_t len = sizeof(error);
    if (fd >= 0 && poll(fds, 2, TIMEOUT_MS) > 0 && fds[0].revents)
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
    return error ? err_set(err, ERR_UNAVAILABLE, "%s", strerror(error)) : 0;
}

/* ---- ICMP and neighbour discovery ---- */

struct echo {
    uint8_t type, code;
    uint16_t checksum, id, sequence;
    uint64_t nonce;
};

static int open_icmp(const struct target *t)
{
    int domain = ip_family_domain(t->ip.family), hops = HOP_LIMIT_ON_LINK;
    int protocol = t->ip.family == IP_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6;
    int fd = open_socket(domain, SOCK_RAW, protocol);
    if (fd < 0) /* without root, where net.ipv4.ping_group_range allows it */
        fd = open_socket(domain, SOCK_DGRAM, protocol);
    if (fd >= 0 && t->ip.family == IP_V6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof(hops));
    return connect_to(fd, t);
}

static uint16_t checksum_of(const struct echo *echo)
{
    uint16_t words[sizeof(*echo) / 2];
    uint32_t sum = 0;
    memcpy(words, echo, sizeof(words));
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        sum += words[i];
    sum = (sum >> 16) + (sum & 0xffff);
    return (uint16_t) ~(sum + (sum >> 16));
}

/* The kernel fills in the checksums of IPv6. */
static void send_icmp(int fd, const struct target *t, uint64_t nonce)
{
    struct echo echo = {.type = t->ip.family == IP_V4 ? ICMP_ECHO : ICMP6_ECHO_REQUEST, .nonce = nonce};
    struct nd_neighbor_solicit solicitation = {.nd_ns_hdr.icmp6_type = ND_NEIGHBOR_SOLICIT};
    echo.checksum = t->ip.family == IP_V4 ? checksum_of(&echo) : 0;
    send(fd, &echo, sizeof(echo), 0);
    memcpy(&solicitation.nd_ns_target, t->ip.bytes, sizeof(t->ip.bytes));
    if (t->ip.family == IP_V6 && t->on_link)
        send(fd, &solicitation, sizeof(solicitation), 0);
}

/* A raw socket of IPv4 has the IP header in front. */
bool witness_is_icmp_reply(const uint8_t *packet, size_t len, enum ip_family family, uint64_t nonce)
{
    struct echo echo;
    if (len < sizeof(echo))
        return false;
    if (family == IP_V6 && *packet == ND_NEIGHBOR_ADVERT)
        return true;
    memcpy(&echo, packet + len - sizeof(echo), sizeof(echo));
    return echo.nonce == nonce && echo.type == (family == IP_V4 ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY);
}

/* The socket takes packets from the target alone. */
static bool read_icmp(int fd, const struct target *t, uint64_t nonce)
{
    uint8_t packet[128];
    ssize_t len = recv(fd, packet, sizeof(packet), 0);
    return len > 0 && witness_is_icmp_reply(packet, (size_t)len, t->ip.family, nonce);
}

/* ---- ARP ---- */

static int open_arp(const struct target *t)
{
    struct sockaddr_ll link = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP), .sll_ifindex = (int)t->route.interface};
    int fd = t->ip.family == IP_V4 && t->on_link ? open_socket(AF_PACKET, SOCK_DGRAM, 0) : -1;
    if (fd < 0 || !bind(fd, (struct sockaddr *)&link, sizeof(link)))
        return fd;
    close(fd);
    return -1;
}

static void send_arp(int fd, const struct target *t)
{
    struct sockaddr_ll link = {0};
    socklen_t len = sizeof(link);
    struct ether_arp request = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
                                           sizeof(request.arp_spa), htons(ARPOP_REQUEST)}};
    if (getsockname(fd, (struct sockaddr *)&link, &len) || link.sll_hatype != ARPHRD_ETHER)
        return;
    memcpy(request.arp_sha, link.sll_addr, ETH_ALEN);
    memcpy(request.arp_spa, t->route.source.bytes, sizeof(request.arp_spa));
    memcpy(request.arp_tpa, t->ip.bytes, sizeof(request.arp_tpa));
    memset(link.sll_addr, 0xff, ETH_ALEN);
    sendto(fd, &request, sizeof(request), 0, (struct sockaddr *)&link, sizeof(link));
}

bool witness_is_arp_reply(const uint8_t *packet, size_t len, const struct ip *witness)
{
    struct ether_arp reply;
    if (len < sizeof(reply))
        return false;
    memcpy(&reply, packet, sizeof(reply));
    return reply.ea_hdr.ar_op == htons(ARPOP_REPLY) &&
           !memcmp(reply.arp_spa, witness->bytes, sizeof(reply.arp_spa));
}

static bool read_arp(int fd, const struct target *t)
{
    uint8_t packet[sizeof(struct ether_arp)];
    ssize_t len = recv(fd, packet, sizeof(packet), 0);
    return len > 0 && witness_is_arp_reply(packet, (size_t)len, &t->ip);
}

/* ---- a host ---- */

static int probe_host(const struct target *t, int stop_fd, struct err *err)
{
    flow_auto_fd int arp = open_arp(t);
    flow_auto_fd int icmp = open_icmp(t);
    if (icmp < 0 && arp < 0)
        return err_set_errno(err, "cannot send an echo request (a witness with a port needs no privileges)");
    uint64_t nonce;
    rand_bytes(&nonce, sizeof(nonce));
    int64_t now_ms = clock_mono_us() / 1000, end_ms = now_ms + TIMEOUT_MS, send_ms = now_ms;
    for (; now_ms < end_ms; now_ms = clock_mono_us() / 1000) {
        struct pollfd fds[] = {{icmp, POLLIN, 0}, {arp, POLLIN, 0}, {stop_fd, POLLIN, 0}};
        if (now_ms >= send_ms) {
            if (icmp >= 0)
                send_icmp(icmp, t, nonce);
            if (arp >= 0)
                send_arp(arp, t);
            send_ms = now_ms + RESEND_MS;
        }
        poll(fds, 3, (int)(send_ms - now_ms));
        if ((fds[0].revents && read_icmp(icmp, t, nonce)) || (fds[1].revents && read_arp(arp, t)))
            return 0;
        if (fds[2].revents)
            break;
    }
    return err_set(err, ERR_TIMEOUT, "no response");
}

int witness_probe(const char *witness, int stop_fd, struct err *err)
{
    struct target target;
    if (!parse_target(&target, witness))
        return err_set(err, ERR_INVALID, "it is not a valid address");
    if (!find_route(&target))
        return err_set(err, ERR_UNAVAILABLE, "there is no route to it");
    return target.port ? probe_port(&target, stop_fd, err) : probe_host(&target, stop_fd, err);
}
