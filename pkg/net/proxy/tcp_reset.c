/* See tcp_reset.h. Connection tracking finds the SYN-ACK invalid, and so does not translate it. */
#include "proxy/tcp_reset.h"

#include "proxy/nft.h"

#include <linux/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HOP_LIMIT 64

static uint32_t add_words(uint32_t sum, const void *bytes, size_t len)
{
    const uint8_t *b = bytes;
    for (size_t i = 0; i < len; i += 2)
        sum += (uint32_t)b[i] << 8 | b[i + 1];
    return sum;
}

static struct tcphdr syn_ack(const struct conntrack_flow *flow)
{
    struct tcphdr tcp;
    memset(&tcp, 0, sizeof(tcp));
    tcp.th_sport = htons(flow->destination.port);
    tcp.th_dport = htons(flow->client.port);
    tcp.th_off = sizeof(tcp) / 4;
    tcp.th_flags = TH_SYN | TH_ACK;
    /* The pseudo header of both families; the bytes that an address of IPv4 leaves are 0. */
    uint32_t sum = add_words(IPPROTO_TCP + sizeof(tcp), &tcp, sizeof(tcp));
    sum = add_words(sum, flow->destination.ip.bytes, sizeof(flow->destination.ip.bytes));
    sum = add_words(sum, flow->client.ip.bytes, sizeof(flow->client.ip.bytes));
    while (sum >> 16)
        sum = (sum & 0xffff) + (sum >> 16);
    tcp.th_sum = htons((uint16_t)~sum);
    return tcp;
}

/* The kernel fills in the length and the checksum. */
static void send_four(int fd, const struct conntrack_flow *flow)
{
    struct {
        struct iphdr ip;
        struct tcphdr tcp;
    } packet = {{.version = 4, .ihl = sizeof(packet.ip) / 4, .ttl = HOP_LIMIT, .protocol = IPPROTO_TCP},
                syn_ack(flow)};
    memcpy(&packet.ip.saddr, flow->destination.ip.bytes, sizeof(packet.ip.saddr));
    memcpy(&packet.ip.daddr, flow->client.ip.bytes, sizeof(packet.ip.daddr));
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = {packet.ip.daddr}};
    sendto(fd, &packet, sizeof(packet), MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to));
}

static void send_six(int fd, const struct conntrack_flow *flow)
{
    struct {
        struct ip6_hdr ip;
        struct tcphdr tcp;
    } packet = {.tcp = syn_ack(flow)};
    packet.ip.ip6_flow = htonl(6U << 28);
    packet.ip.ip6_plen = htons(sizeof(packet.tcp));
    packet.ip.ip6_nxt = IPPROTO_TCP;
    packet.ip.ip6_hlim = HOP_LIMIT;
    memcpy(&packet.ip.ip6_src, flow->destination.ip.bytes, sizeof(packet.ip.ip6_src));
    memcpy(&packet.ip.ip6_dst, flow->client.ip.bytes, sizeof(packet.ip.ip6_dst));
    struct sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_addr = packet.ip.ip6_dst};
    sendto(fd, &packet, sizeof(packet), MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to));
}

int tcp_reset(const struct ruleset_scope *scope, const struct conntrack_flow *flows, size_t count,
              struct err *err)
{
    struct buf commands buf_auto = BUF_INIT;
    char client[CONNTRACK_END_MAX], endpoint[CONNTRACK_END_MAX];
    for (size_t i = 0; i < count; i++)
        buf_printf(&commands, "add element %s %s " RULESET_RESETS " { %s . %s }\n", scope->ip,
                   scope->options->table, conntrack_print(client, &flows[i].client),
                   conntrack_print(endpoint, &flows[i].endpoint));
    int rc = nft_run(buf_str(&commands), err);
    if (rc)
        return rc;
    int fd = socket(ip_family_domain(scope->family), SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (fd < 0)
        return err_set_errno(err, "open a raw socket");
    for (size_t i = 0; i < count; i++) /* a client that cannot be reached is gone itself */
        (scope->family == IP_V6 ? send_six : send_four)(fd, &flows[i]);
    close(fd);
    return 0;
}
