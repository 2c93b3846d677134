/* See ip.h. */
#include "base/ip.h"

#include "base/mem.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define INDEX_BITS 31

int ip_family_bits(enum ip_family family)
{
    return family == IP_V6 ? 128 : 32;
}

int ip_family_domain(enum ip_family family)
{
    return family == IP_V6 ? AF_INET6 : AF_INET;
}

const char *ip_family_name(enum ip_family family)
{
    return family == IP_V6 ? "IPv6" : "IPv4";
}

enum ip_family ip_family_of(const char *text)
{
    return strchr(text, ':') ? IP_V6 : IP_V4;
}

static void shorten(struct ip *ip, int bits)
{
    for (int i = bits; i < ip->bits; i++)
        ip->bytes[i / 8] &= (uint8_t) ~(0x80U >> i % 8);
    ip->bits = bits;
}

bool ip_parse(struct ip *out, const char *text)
{
    enum ip_family family = text ? ip_family_of(text) : IP_V4;
    *out = (struct ip){.family = family, .bits = ip_family_bits(family)};
    return text && inet_pton(ip_family_domain(family), text, out->bytes) == 1;
}

bool ip_parse_network(struct ip *out, const char *text)
{
    char address[IP_TEXT_MAX], digits[4];
    int end = 0;
    *out = (struct ip){.bits = 0};
    if (!text || sscanf(text, "%45[^/]/%3[0-9]%n", address, digits, &end) != 2 || text[end] ||
        !ip_parse(out, address) || atoi(digits) > out->bits)
        return false;
    shorten(out, atoi(digits));
    return true;
}

struct ip ip_from_bytes(enum ip_family family, const void *bytes)
{
    struct ip ip = {.family = family, .bits = ip_family_bits(family)};
    memcpy(ip.bytes, bytes, (size_t)ip.bits / 8);
    return ip;
}

bool ip_from_socket(struct ip *out, const struct sockaddr *address)
{
    if (address && address->sa_family == AF_INET)
        *out = ip_from_bytes(IP_V4, &((const struct sockaddr_in *)(const void *)address)->sin_addr);
    else if (address && address->sa_family == AF_INET6)
        *out = ip_from_bytes(IP_V6, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr);
    else
        return false;
    return true;
}

char *ip_print(char out[IP_TEXT_MAX], const struct ip *address)
{
    inet_ntop(ip_family_domain(address->family), address->bytes, out, IP_TEXT_MAX);
    return out;
}

char *ip_print_network(char out[IP_TEXT_MAX], const struct ip *network)
{
    size_t len = strlen(ip_print(out, network));
    snprintf(out + len, IP_TEXT_MAX - len, "/%d", network->bits);
    return out;
}

char *ip_with_port(const char *host, int port)
{
    return mem_printf(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
}

bool ip_within(const struct ip *part, const struct ip *network)
{
    struct ip around = *part;
    shorten(&around, network->bits);
    return part->bits >= network->bits && !memcmp(&around, network, sizeof(around));
}

bool ip_is_loopback(const char *text)
{
    struct ip ip;
    return ip_parse(&ip, text) &&
           (ip.family == IP_V4 ? ip.bytes[0] == 127
                               : !memcmp(ip.bytes, in6addr_loopback.s6_addr, sizeof(ip.bytes)));
}

bool ip_is_any(const char *text)
{
    struct ip ip;
    return ip_parse(&ip, text) && !memcmp(ip.bytes, in6addr_any.s6_addr, sizeof(ip.bytes));
}

uint32_t ip_part_count(const struct ip *network, int bits)
{
    int free_bits = bits - network->bits;
    return free_bits < 0 ? 0 : 1U << (free_bits < INDEX_BITS ? free_bits : INDEX_BITS);
}

struct ip ip_part(const struct ip *network, int bits, uint32_t index)
{
    struct ip part = *network;
    part.bits = bits;
    for (int i = bits - 1; i >= network->bits && index; i--, index >>= 1)
        part.bytes[i / 8] |= (uint8_t)((index & 1) << (7 - i % 8));
    return part;
}

uint32_t ip_part_index(const struct ip *network, const struct ip *part)
{
    uint32_t index = 0;
    for (int i = network->bits; i < part->bits; i++)
        index = index << 1 | (part->bytes[i / 8] >> (7 - i % 8) & 1);
    return index;
}

/* ---- pairs ---- */

static bool parse_pair(struct ip_pair *out, const char *text, bool (*parse)(struct ip *, const char *))
{
    *out = (struct ip_pair){.count = 0};
    if (!text)
        return false;
    const char *comma = strchr(text, ',');
    mem_auto char *first = mem_strndup(text, strcspn(text, ","));
    if (!parse(&out->items[0], first) ||
        (comma && (!parse(&out->items[1], comma + 1) || out->items[0].family == out->items[1].family)))
        return false;
    out->count = comma ? 2 : 1;
    return true;
}

bool ip_pair_parse(struct ip_pair *out, const char *text)
{
    return parse_pair(out, text, ip_parse);
}

bool ip_pair_parse_networks(struct ip_pair *out, const char *text)
{
    return parse_pair(out, text, ip_parse_network);
}

static char *print_pair(char *out, const struct ip_pair *pair, char *(*print)(char *, const struct ip *))
{
    char *end = out;
    *end = '\0';
    for (size_t i = 0; i < pair->count; i++) {
        if (i)
            *end++ = ',';
        end += strlen(print(end, &pair->items[i]));
    }
    return out;
}

char *ip_pair_print(char out[IP_PAIR_MAX], const struct ip_pair *addresses)
{
    return print_pair(out, addresses, ip_print);
}

char *ip_pair_print_networks(char out[IP_PAIR_MAX], const struct ip_pair *networks)
{
    return print_pair(out, networks, ip_print_network);
}

const struct ip *ip_pair_find(const struct ip_pair *pair, enum ip_family family)
{
    for (size_t i = 0; i < pair->count; i++)
        if (pair->items[i].family == family)
            return &pair->items[i];
    return NULL;
}

bool ip_network_of(char out[IP_TEXT_MAX], const char *networks, enum ip_family family)
{
    struct ip_pair pair;
    ip_pair_parse_networks(&pair, networks);
    const struct ip *network = ip_pair_find(&pair, family);
    *out = '\0';
    if (network)
        ip_print_network(out, network);
    return network != NULL;
}
