/* See path_probe.h. The kernel's filter selects the probes, and their fields are at fixed offsets. */
#include "proxy/path_probe.h"

#include "base/mem.h"

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define PORT 6444
#define AT_IPV4_CHECKSUM 10

/* After the IP header. */
enum {
    AT_DESTINATION_PORT = 2,
    AT_LENGTH = 4,
    AT_CHECKSUM = 6,
    AT_MESSAGE = 8,
    AT_NONCE,
    PAYLOAD_END = AT_NONCE + 8
};

static const struct layout {
    uint16_t ethertype;
    uint8_t first, size, length, protocol, hops, source,
        address_size; /* the destination follows the source */
} layouts[IP_FAMILIES] = {
    [IP_V4] = {ETH_P_IP, 0x45, 20, 2, 9, 8, 12, 4},
    [IP_V6] = {ETH_P_IPV6, 0x60, 40, 4, 6, 7, 8, 16},
};
#define HEAD_MAX (40 + PAYLOAD_END)

/* ---- the sockets ---- */

static void require(struct sock_filter **end, uint16_t size, uint32_t offset, uint32_t value)
{
    *(*end)++ = (struct sock_filter)BPF_STMT(BPF_LD | size | BPF_ABS, offset);
    *(*end)++ = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0);
    *(*end)++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
}

/* With ETH_P_ALL the socket gets a packet before IP does, which then need not copy it. */
static bool listen_for_probes(int fd, const struct ip *own)
{
    const struct layout *ip = &layouts[own->family];
    struct sock_filter code[3 * 8 + 1], *end = code;
    require(&end, BPF_H, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL), ip->ethertype);
    for (uint32_t at = ip->address_size, word; at > 0; at -= 4) {
        memcpy(&word, own->bytes + at - 4, sizeof(word));
        require(&end, BPF_W, ip->source + ip->address_size + at - 4, ntohl(word));
    }
    require(&end, BPF_B, ip->protocol, IPPROTO_UDP);
    require(&end, BPF_H, ip->size + AT_DESTINATION_PORT, PORT);
    require(&end, BPF_B, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE), PACKET_HOST);
    *end++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, HEAD_MAX);
    const struct sock_fprog program = {(unsigned short)(end - code), code};
    const struct sockaddr_ll all = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
    setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &(int){1}, sizeof(int));
    return !setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) &&
           !bind(fd, (const struct sockaddr *)&all, sizeof(all));
}

int path_sockets_open(struct path_sockets *out, const struct ip *own, struct err *err)
{
    const int flags = SOCK_CLOEXEC | SOCK_NONBLOCK;
    *out = (struct path_sockets){*own, socket(ip_family_domain(own->family), SOCK_RAW | flags, IPPROTO_RAW),
                                 socket(AF_PACKET, SOCK_DGRAM | flags, 0), 0};
    if (out->out >= 0 && out->in >= 0 && listen_for_probes(out->in, own))
        return 0;
    int rc = err_set_errno(err, "cannot probe the routes to the pods of other nodes");
    path_sockets_close(out);
    return rc;
}

void path_sockets_close(struct path_sockets *sockets)
{
    if (sockets->out >= 0)
        close(sockets->out);
    if (sockets->in >= 0)
        close(sockets->in);
    sockets->out = sockets->in = -1;
}

/* ---- the packets ---- */

static void put_u16(uint8_t *at, size_t value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static uint16_t checksum_of(const uint8_t *packet, size_t begin, size_t end, size_t sum)
{
    for (size_t at = begin; at < end; at++)
        sum += at % 2 ? packet[at] : (size_t)packet[at] << 8;
    while (sum >> 16)
        sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~sum ?: UINT16_MAX;
}

static void send_packet(const struct path_sockets *sockets, const uint8_t *packet, size_t size,
                        const struct ip *next_hop)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    struct sockaddr_ll device = {.sll_family = AF_PACKET,
                                 .sll_protocol = htons(layouts[sockets->own.family].ethertype),
                                 .sll_ifindex = (int)sockets->device};
    if (!next_hop) {
        sendto(sockets->in, packet, size, 0, (struct sockaddr *)&device, sizeof(device));
    } else if (sockets->own.family == IP_V4) {
        memcpy(&four.sin_addr, next_hop->bytes, sizeof(four.sin_addr));
        sendto(sockets->out, packet, size, 0, (struct sockaddr *)&four, sizeof(four));
    } else {
        memcpy(&six.sin6_addr, next_hop->bytes, sizeof(six.sin6_addr));
        sendto(sockets->out, packet, size, 0, (struct sockaddr *)&six, sizeof(six));
    }
}

/* With a hop limit of 1, the other node does not forward it. */
void path_probe_send(const struct path_sockets *sockets, const struct path_probe *probe,
                     const struct ip *next_hop)
{
    const struct layout *ip = &layouts[sockets->own.family];
    size_t size = MAX(probe->size, (size_t)ip->size + PAYLOAD_END);
    mem_auto uint8_t *packet = mem_zalloc(size);
    uint8_t *udp = packet + ip->size;
    packet[0] = ip->first;
    put_u16(packet + ip->length, sockets->own.family == IP_V4 ? size : size - ip->size);
    if (sockets->own.family == IP_V4)
        packet[6] = 0x40; /* don't fragment */
    packet[ip->protocol] = IPPROTO_UDP;
    packet[ip->hops] = 1;
    memcpy(packet + ip->source, sockets->own.bytes, ip->address_size);
    memcpy(packet + ip->source + ip->address_size, probe->other.bytes, ip->address_size);
    put_u16(udp, PORT);
    put_u16(udp + AT_DESTINATION_PORT, PORT);
    put_u16(udp + AT_LENGTH, size - ip->size);
    udp[AT_MESSAGE] = probe->message;
    memcpy(udp + AT_NONCE, &probe->nonce, sizeof(probe->nonce));
    /* The addresses are right before the UDP header, and the padding is zeros. */
    put_u16(udp + AT_CHECKSUM,
            checksum_of(packet, ip->source, ip->size + PAYLOAD_END, IPPROTO_UDP + size - ip->size));
    if (sockets->own.family == IP_V4)
        put_u16(packet + AT_IPV4_CHECKSUM, checksum_of(packet, 0, ip->size, 0));
    send_packet(sockets, packet, size, next_hop);
}

bool path_probe_receive(const struct path_sockets *sockets, struct path_probe *out)
{
    const struct layout *ip = &layouts[sockets->own.family];
    uint8_t head[HEAD_MAX] = {0};
    const uint8_t *udp = head + ip->size;
    if (recv(sockets->in, head, sizeof(head), 0) < 0)
        return false;
    *out = (struct path_probe){ip_from_bytes(sockets->own.family, head + ip->source), udp[AT_MESSAGE],
                               .size = ip->size + ((size_t)udp[AT_LENGTH] << 8 | udp[AT_LENGTH + 1])};
    memcpy(&out->nonce, udp + AT_NONCE, sizeof(out->nonce));
    return true;
}
