/* See name.h. */
#include "dns/name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define REVERSE_4 ".in-addr.arpa"
#define REVERSE_6 ".ip6.arpa"
#define NIBBLES 32
#define LABEL_MAX 63
#define TEXT_MAX 253

void name_from_wire(char out[NAME_MAX_SIZE], const ldns_rdf *name)
{
    const uint8_t *at = ldns_rdf_data(name), *end = at + ldns_rdf_size(name);
    size_t n = 0;
    while (at < end && *at && at + 1 + *at <= end && n + *at + 2 < NAME_MAX_SIZE) {
        if (n)
            out[n++] = '.';
        for (size_t i = 1; i <= *at; i++)
            out[n++] = isalnum(at[i]) || at[i] == '-' || at[i] == '_' ? (char)tolower(at[i]) : '?';
        at += 1 + *at;
    }
    out[n] = '\0';
}

bool name_parse(char out[NAME_MAX_SIZE], const char *text)
{
    size_t len = strlen(text), label = 0;
    len -= len && text[len - 1] == '.';
    if (!*text || len > TEXT_MAX)
        return false;
    out[len] = '\0';
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c == '.' ? !label : label == LABEL_MAX || (!isalnum(c) && c != '-' && c != '_'))
            return false;
        label = c == '.' ? 0 : label + 1;
        out[i] = (char)tolower(c);
    }
    return label || !len;
}

bool name_parse_zone(char out[NAME_MAX_SIZE], const char *text)
{
    struct ip network;
    if (!ip_parse_network(&network, text))
        return name_parse(out, text);
    int label_bits = network.family == IP_V4 ? 8 : 4;
    name_of_address(out, &network);
    const char *zone = out;
    for (int bits = ip_family_bits(network.family); bits > network.bits; bits -= label_bits)
        zone = name_parent(zone);
    memmove(out, zone, strlen(zone) + 1);
    return network.bits % label_bits == 0;
}

const char *name_parent(const char *name)
{
    const char *dot = strchrnul(name, '.');
    return *dot ? dot + 1 : dot;
}

bool name_is_reverse(const char *name)
{
    return name_within(name, "in-addr.arpa") || name_within(name, "ip6.arpa");
}

bool name_within(const char *name, const char *domain)
{
    size_t len = strlen(name), tail = strlen(domain);
    return len >= tail && !strcmp(name + len - tail, domain) && (len == tail || name[len - tail - 1] == '.');
}

void name_of_address(char out[NAME_MAX_SIZE], const struct ip *address)
{
    const uint8_t *b = address->bytes;
    if (address->family == IP_V4) {
        snprintf(out, NAME_MAX_SIZE, "%u.%u.%u.%u" REVERSE_4, b[3], b[2], b[1], b[0]);
        return;
    }
    for (size_t i = 0; i < NIBBLES; i++) {
        uint8_t byte = b[15 - i / 2];
        snprintf(out + 2 * i, 3, "%x.", i % 2 ? byte >> 4 : byte & 15);
    }
    snprintf(out + 2 * NIBBLES - 1, sizeof(REVERSE_6), REVERSE_6);
}

/* Made again from what was read, the name has to be the same: so there is one spelling of each. */
static bool is_reverse(const struct ip *address, const char *name)
{
    char again[NAME_MAX_SIZE];
    name_of_address(again, address);
    return !strcmp(again, name);
}

bool name_parse_reverse(struct ip *out, const char *name)
{
    unsigned b[4];
    *out = (struct ip){.family = IP_V4, .bits = ip_family_bits(IP_V4)};
    if (sscanf(name, "%3u.%3u.%3u.%3u.", &b[3], &b[2], &b[1], &b[0]) == 4 &&
        name_within(name, &REVERSE_4[1])) {
        for (size_t i = 0; i < 4; i++)
            out->bytes[i] = (uint8_t)b[i];
        return is_reverse(out, name);
    }
    if (strlen(name) != 2 * NIBBLES + sizeof(REVERSE_6) - 2)
        return false;
    *out = (struct ip){.family = IP_V6, .bits = ip_family_bits(IP_V6)};
    for (size_t i = 0; i < NIBBLES; i++) {
        const char *digits = "0123456789abcdef", *digit = strchr(digits, name[2 * i]);
        if (!digit)
            return false;
        out->bytes[15 - i / 2] |= (uint8_t)((digit - digits) << (i % 2 ? 4 : 0));
    }
    return is_reverse(out, name);
}
