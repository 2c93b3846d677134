/* See address_pool.h. */
#include "helpers/address_pool.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/cluster_addresses.h"

#include <stdio.h>
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-."

static int compare(const struct ip *a, const struct ip *b)
{
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes));
}

static bool parse_network(struct address_range *out, const char *text)
{
    struct ip network;
    if (!ip_parse_network(&network, text))
        return false;
    out->first = out->last = ip_from_bytes(network.family, network.bytes);
    for (int bit = network.bits; bit < out->last.bits; bit++)
        out->last.bytes[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
    return true;
}

bool address_range_parse(struct address_range *out, const char *text)
{
    const char *equals = strchr(text, '=');
    size_t name_len = equals ? (size_t)(equals - text) : 0;
    if (equals && (!name_len || name_len >= sizeof(out->pool) || strspn(text, NAME_CHARACTERS) != name_len))
        return false;
    snprintf(out->pool, sizeof(out->pool), "%.*s", equals ? (int)name_len : -1, equals ? text : "default");
    mem_auto char *copy = mem_strdup(equals ? equals + 1 : text);
    char *last = copy, *first = strsep(&last, "-");
    bool parsed = !last && strchr(first, '/')
                      ? parse_network(out, first)
                      : ip_parse(&out->first, first) && ip_parse(&out->last, last ?: first);
    return parsed && out->first.family == out->last.family && compare(&out->first, &out->last) <= 0 &&
           cluster_address_can_float(&out->first) && cluster_address_can_float(&out->last);
}

bool address_range_has(const struct address_range *range, const struct ip *address)
{
    return address->family == range->first.family && compare(&range->first, address) <= 0 &&
           compare(address, &range->last) <= 0;
}

void address_pools_read(struct address_pools *out, const json_t *configmap)
{
    json_auto_t *values = cluster_addresses_values(configmap, ADDRESS_POOL_OPTION, ADDRESS_POOL_RANGES_MAX);
    out->count = 0;
    for (size_t i = 0; i < json_array_size(values); i++)
        if (address_range_parse(&out->ranges[out->count], json_or_empty_(json_array_get(values, i))))
            out->count++;
}

bool address_pools_have(const struct address_pools *pools, const char *pool, const struct ip *address)
{
    for (const struct address_range *range = pools->ranges; range < pools->ranges + pools->count; range++)
        if ((!pool || !strcmp(pool, range->pool)) && address_range_has(range, address))
            return true;
    return false;
}
