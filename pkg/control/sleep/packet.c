/* See packet.h. */
#include "sleep/packet.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define IPV4_HEADER 20
#define IPV6_HEADER 40
#define PORTS_SIZE 4

static const char *protocol_name(uint8_t protocol)
{
    return protocol == IPPROTO_TCP    ? "tcp"
           : protocol == IPPROTO_UDP  ? "udp"
           : protocol == IPPROTO_SCTP ? "sctp"
                                      : NULL;
}

static uint16_t read_u16(const uint8_t *bytes)
{
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

/* Both return the offset of the ports. Connection tracking has already reassembled fragments. */
static size_t parse_ipv4(struct conntrack_flow *out, const uint8_t *bytes)
{
    out->protocol = bytes[9];
    out->client.ip = ip_from_bytes(IP_V4, bytes + 12);
    out->destination.ip = ip_from_bytes(IP_V4, bytes + 16);
    return (size_t)(bytes[0] & 0xf) * 4;
}

static size_t parse_ipv6(struct conntrack_flow *out, const uint8_t *bytes, size_t len)
{
    size_t at = IPV6_HEADER;
    uint8_t next = bytes[6];
    while (at + 2 <= len && (next == IPPROTO_HOPOPTS || next == IPPROTO_ROUTING || next == IPPROTO_DSTOPTS)) {
        next = bytes[at];
        at += ((size_t)bytes[at + 1] + 1) * 8;
    }
    out->protocol = next;
    out->client.ip = ip_from_bytes(IP_V6, bytes + 8);
    out->destination.ip = ip_from_bytes(IP_V6, bytes + 24);
    return at;
}

size_t packet_parse(struct conntrack_flow *out, const uint8_t *bytes, size_t len)
{
    bool four = len >= IPV4_HEADER && bytes[0] >> 4 == 4, six = len >= IPV6_HEADER && bytes[0] >> 4 == 6;
    *out = (struct conntrack_flow){.protocol = 0};
    size_t at = four ? parse_ipv4(out, bytes) : six ? parse_ipv6(out, bytes, len) : 0;
    if (at < IPV4_HEADER || at + PORTS_SIZE > len || !protocol_name(out->protocol))
        return 0;
    out->client.port = read_u16(bytes + at);
    out->destination.port = read_u16(bytes + at + 2);
    size_t declared = four ? read_u16(bytes + 2) : IPV6_HEADER + (size_t)read_u16(bytes + 4);
    return MAX(declared, len);
}

const json_t *packet_route(const json_t *rules, const struct conntrack_flow *flow)
{
    const json_t *routes = json_object_get(rules, ip_family_name(flow->destination.ip.family));
    const char *protocol = protocol_name(flow->protocol) ?: "";
    char destination[CONNTRACK_END_MAX], exact[CONNTRACK_END_MAX + 8], of_host[16];
    snprintf(exact, sizeof(exact), "%s %s", protocol, conntrack_print(destination, &flow->destination));
    snprintf(of_host, sizeof(of_host), "%s  . %u", protocol, flow->destination.port);
    return json_object_get(routes, exact) ?: json_object_get(routes, of_host);
}
