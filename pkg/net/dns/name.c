/* See name.h. */
#include "dns/name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define REVERSE_4 ".in-addr.arpa"
#define REVERSE_6 ".ip6.arpa"
#define NIBBLES 32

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
