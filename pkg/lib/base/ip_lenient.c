/* See ip_lenient.h. */
#include "base/ip_lenient.h"

#include <stdio.h>

#define MAPPED_BITS 96

static bool parse(struct ip *out, const char *text, bool (*strict)(struct ip *, const char *))
{
    static const struct ip mapped = {IP_V6, MAPPED_BITS, {[10] = 0xff, 0xff}};
    char word[IP_TEXT_MAX], more;
    bool one_word = text && sscanf(text, "%51s %c", word, &more) == 1;
    if (!strict(out, one_word ? word : NULL))
        return false;
    if (ip_within(out, &mapped)) {
        int bits = out->bits - MAPPED_BITS;
        *out = ip_from_bytes(IP_V4, out->bytes + MAPPED_BITS / 8);
        out->bits = bits;
    }
    return true;
}

bool ip_parse_lenient(struct ip *out, const char *text)
{
    return parse(out, text, ip_parse);
}

bool ip_parse_network_lenient(struct ip *out, const char *text)
{
    return parse(out, text, ip_parse_network);
}

bool ip_is_special(const struct ip *address)
{
    static const struct ip special[] = {
        {IP_V4, 32, {0}},  {IP_V4, 8, {127}},        {IP_V4, 16, {169, 254}},   {IP_V4, 24, {224}},
        {IP_V6, 128, {0}}, {IP_V6, 128, {[15] = 1}}, {IP_V6, 10, {0xfe, 0x80}}, {IP_V6, 16, {0xff, 0x02}},
    };
    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        if (address->family == special[i].family && ip_within(address, &special[i]))
            return true;
    return false;
}
