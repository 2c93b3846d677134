/* See pod_ranges.h. */
#include "object/pod_ranges.h"

#include "base/mem.h"

#include <string.h>

bool pod_ranges_parse(struct pod_ranges *out, const char *text)
{
    mem_auto char *copy = mem_strdup(text ?: "");
    size_t count = 0;
    out->count = 0;
    for (char *rest = copy; rest;)
        if (count == POD_RANGES_MAX || !ip_pair_parse_networks(&out->items[count++], strsep(&rest, " ")))
            return false;
    out->count = count;
    return true;
}

const struct ip_pair *pod_ranges_find(const struct pod_ranges *ranges, const struct ip *part)
{
    for (size_t i = 0; i < ranges->count; i++) {
        const struct ip *network = ip_pair_find(&ranges->items[i], part->family);
        if (network && ip_within(part, network))
            return &ranges->items[i];
    }
    return NULL;
}

bool pod_range_print(char out[IP_TEXT_MAX], const struct ip_pair *range, enum ip_family family)
{
    const struct ip *network = ip_pair_find(range, family);
    return network && ip_print_network(out, network);
}

int pod_range_node_bits(enum ip_family family)
{
    return family == IP_V6 ? 64 : 24;
}

uint32_t pod_range_capacity(const struct ip_pair *range)
{
    uint32_t least = 0;
    for (size_t i = 0; i < range->count; i++) {
        uint32_t count = ip_part_count(&range->items[i], pod_range_node_bits(range->items[i].family));
        least = i && least < count ? least : count;
    }
    return least;
}

uint64_t pod_ranges_index(const struct pod_ranges *ranges, const struct ip *pod_cidr)
{
    const struct ip_pair *range = pod_ranges_find(ranges, pod_cidr);
    if (!range)
        return UINT64_MAX;
    uint64_t index = ip_part_index(ip_pair_find(range, pod_cidr->family), pod_cidr);
    for (const struct ip_pair *earlier = ranges->items; earlier < range; earlier++)
        index += pod_range_capacity(earlier);
    return index;
}

bool pod_range_overlaps(const struct ip_pair *range, const struct ip *network)
{
    const struct ip *own = ip_pair_find(range, network->family);
    return own && (ip_within(own, network) || ip_within(network, own));
}

static int check_unicast(const struct ip_pair *range, struct err *err)
{
    static const char *const reserved[] = {"0.0.0.0/8",        "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4",
                                           "255.255.255.0/24", "::/8",        "fe80::/10",      "ff00::/8"};
    struct ip network;
    for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
        if (ip_parse_network(&network, reserved[i]) && pod_range_overlaps(range, &network))
            return err_set(err, ERR_INVALID, "the range overlaps the reserved network %s", reserved[i]);
    return 0;
}

/* 10.45.0.0/14 is probably a mistake, and a range cannot be removed. */
static bool has_host_bits(const struct ip_pair *range, const char *text)
{
    for (size_t i = 0; i < range->count; i++) {
        const char *start = i ? text + strcspn(text, ",") + 1 : text;
        mem_auto char *first = mem_strndup(start, strcspn(start, "/"));
        struct ip address;
        if (!ip_parse(&address, first) ||
            memcmp(address.bytes, range->items[i].bytes, sizeof(address.bytes)) != 0)
            return true;
    }
    return false;
}

int pod_ranges_check_next(struct ip_pair *out, const struct pod_ranges *ranges, const char *text,
                          struct err *err)
{
    const struct ip_pair *first = ranges->items;
    char shown[IP_PAIR_MAX];
    if (!ip_pair_parse_networks(out, text) || out->count != first->count ||
        out->items[0].family != first->items[0].family)
        return err_set(
            err, ERR_INVALID,
            "a pod range has one CIDR for each IP family of the cluster, in the order of the first: %s",
            ip_pair_print_networks(shown, first));
    if (has_host_bits(out, text))
        return err_set(err, ERR_INVALID, "a CIDR must begin with the first address of its network, as in %s",
                       ip_pair_print_networks(shown, out));
    if (!pod_range_capacity(out))
        return err_set(err, ERR_INVALID, "the range is too small: each node takes a /24, or a /64 of IPv6");
    for (const struct ip_pair *range = first; range < first + ranges->count; range++) {
        ip_pair_print_networks(shown, range);
        if (!memcmp(range->items, out->items, out->count * sizeof(*out->items)))
            return err_set(err, ERR_EXISTS, "%s is already a pod range", shown);
        for (size_t i = 0; i < out->count; i++)
            if (pod_range_overlaps(range, &out->items[i]))
                return err_set(err, ERR_INVALID, "the range overlaps the pod range %s", shown);
    }
    if (ranges->count == POD_RANGES_MAX)
        return err_set(err, ERR_INVALID, "a cluster has at most %d pod ranges", POD_RANGES_MAX);
    return check_unicast(out, err);
}
