/*
 * Allocates the IP families and cluster IPs of a Service. Malformed values and changes of immutable ones are
 * left as they are, for validation to reject.
 */
#include "admission/allocate.h"
#include "context/call.h"
#include "context/external_call.h"

#include "base/mem.h"
#include "client/kube.h"
#include "context/object_bytes.h"
#include "helpers/network.h"
#include "object/registry.h"

#define SINGLE "SingleStack"
#define PREFER "PreferDualStack"
#define BOTH "RequireDualStack"
#define NEEDS_DUAL "must be 'RequireDualStack' or 'PreferDualStack' when multiple "

struct wish {
    struct api_call *call;
    const char *name;
    const json_t *live; /* its spec; NULL: it is new */
    json_t *spec, *ips, *families;
    const struct ip_pair *cluster;
};

static const char *item(const json_t *list, size_t index)
{
    return json_or_empty_(json_array_get(list, index));
}

static bool policy_is(const json_t *spec, const char *policy)
{
    return !strcmp(json_str_or_empty(spec, "ipFamilyPolicy"), policy);
}

static int refuse(const struct wish *w, const char *field, const json_t *value, const char *why)
{
    struct buf text buf_auto = BUF_INIT;
    json_dump_buf(&text, value);
    return call_invalid_field(w->call, w->name, "FieldValueInvalid", field, "Invalid value: %s: %s",
                              buf_str(&text), why);
}

/* ---- families ---- */

/* Without an address and without a selector, its families are whatever its endpoints have. */
static bool is_only_a_name(const json_t *spec)
{
    return !strcmp(item(json_at(spec, "clusterIPs"), 0), "None") &&
           !json_object_size(json_at(spec, "selector"));
}

/* Who goes back to one family need not take the second out of the lists. */
static int check_single(const struct wish *w, json_t *list, const char *member, const char *why)
{
    if (json_array_size(list) != IP_FAMILIES || !policy_is(w->spec, SINGLE))
        return 0;
    if (!json_equal(list, json_at(w->live, member)))
        return refuse(w, "spec.ipFamilyPolicy", json_at(w->spec, "ipFamilyPolicy"), why);
    return json_array_remove(list, 1);
}

static int settle_policy(const struct wish *w)
{
    const char *before = json_str(w->live, "ipFamilyPolicy");
    bool dual = w->cluster->count == IP_FAMILIES;
    if (policy_is(w->spec, ""))
        json_set_str(w->spec, "ipFamilyPolicy", before ? before : is_only_a_name(w->spec) ? BOTH : SINGLE);
    const json_t *policy = json_at(w->spec, "ipFamilyPolicy");
    if (!dual && policy_is(w->spec, BOTH) && !policy_is(w->live, BOTH) && !is_only_a_name(w->spec))
        return refuse(w, "spec.ipFamilyPolicy", policy,
                      "this cluster is not configured for dual-stack services");
    if (!policy_is(w->spec, SINGLE) && json_array_size(w->ips) == 1 &&
        json_array_size(json_at(w->live, "clusterIPs")) > 1)
        return refuse(w, "spec.ipFamilyPolicy", policy,
                      "must be 'SingleStack' to release the secondary cluster IP");
    int rc = check_single(w, w->ips, "clusterIPs", NEEDS_DUAL "cluster IPs are specified");
    return rc ? rc : check_single(w, w->families, "ipFamilies", NEEDS_DUAL "IP families are specified");
}

static int settle_families(const struct wish *w)
{
    enum ip_family families[IP_FAMILIES];
    struct ip ip;
    for (size_t i = json_array_size(w->families); i < IP_FAMILIES && ip_parse(&ip, item(w->ips, i)); i++)
        json_array_append_new(w->families, json_string(ip_family_name(ip.family)));
    if (!json_array_size(w->families))
        json_array_append_new(w->families, json_string(ip_family_name(w->cluster->items[0].family)));
    families[0] = strcmp(item(w->families, 0), "IPv6") ? IP_V4 : IP_V6;
    families[1] = families[0] == IP_V4 ? IP_V6 : IP_V4;
    bool still_prefers = policy_is(w->spec, PREFER) && policy_is(w->live, PREFER) && !is_only_a_name(w->live);
    size_t most = is_only_a_name(w->spec) && !still_prefers ? IP_FAMILIES : w->cluster->count;
    /* A name that gets a selector loses the second family that it had for being a name. */
    if (is_only_a_name(w->live) && json_equal(w->families, json_at(w->live, "ipFamilies")))
        json_array_remove(w->families, most);
    if (json_array_size(w->families) < most && !policy_is(w->spec, SINGLE))
        json_array_append_new(w->families, json_string(ip_family_name(families[1])));
    for (size_t i = 0; i < IP_FAMILIES && !is_only_a_name(w->spec); i++)
        if (!strcmp(item(w->families, i), ip_family_name(families[i])) &&
            !ip_pair_find(w->cluster, families[i]))
            return refuse(w, i ? "spec.ipFamilies[1]" : "spec.ipFamilies[0]", json_array_get(w->families, i),
                          "not configured on this cluster");
    return 0;
}

/* ---- addresses ---- */

static const struct schema_kind *kind_of(const struct client_resource *resource)
{
    return registry_by_resource(resource->group, resource->version, resource->resource);
}

/* An IPAddress that follows a Service may be a moment behind it: the Service itself tells. */
static bool reserve(const struct wish *w, const char *ip)
{
    struct state_object state;
    struct err err;
    if (!call_find(w->call, kind_of(&kube_ipaddresses), "", ip, &state)) {
        json_auto_t *object = object_parse(w->call->server, &state, &err);
        if (!network_follows_service(object))
            return false;
    }
    return allocate_reserve(w->call->server, &w->call->reserved, "clusterIP", ip,
                            json_str_or_empty(w->call->live, "metadata", "uid"));
}

/* Its addresses are numbered from 1; the last one of IPv4 is for broadcasts. */
static uint32_t size_of(const struct ip *network)
{
    uint32_t count = ip_part_count(network, ip_family_bits(network->family)),
             unused = network->family == IP_V4 ? 2 : 1;
    return count > unused ? count - unused : 0;
}

static bool gives(const struct ip *network, const struct ip *address)
{
    return ip_within(address, network) &&
           memcmp(address->bytes, network->bytes, sizeof(address->bytes)) != 0 &&
           (address->family == IP_V6 || ip_part_index(network, address) <= size_of(network));
}

/* The low end is left to addresses that people choose (KEP-3070), until there is nothing else. */
static bool choose_in(const struct wish *w, const struct ip *network)
{
    uint32_t size = size_of(network), low = size / 16 > 256 ? 256 : size / 16, high = size - low;
    uint32_t start = high ? call_draw(w->call, high) : 0;
    char text[IP_TEXT_MAX];
    for (uint32_t i = 0; i < size; i++) {
        struct ip ip = ip_part(network, ip_family_bits(network->family),
                               i < high ? 1 + low + (start + i) % high : size - i);
        if (reserve(w, ip_print(text, &ip)))
            return json_array_append_new(w->ips, json_string(text)) == 0;
    }
    return false;
}

/* Tries the cluster's own network, then those of ServiceCIDRs: whether one gives the wanted address, or,
 * without one, has given any. */
static int try_networks(const struct wish *w, const struct ip *own, const struct ip *wanted, bool *found)
{
    json_auto_t *ranges = NULL;
    struct ip network;
    *found = wanted ? gives(own, wanted) : choose_in(w, own);
    int rc = *found ? 0 : call_find_all(w->call, kind_of(&kube_servicecidrs), &ranges);
    for (size_t i = 0; !*found && i < json_array_size(ranges); i++) {
        const json_t *range = json_array_get(ranges, i);
        if (!kube_deleting(range) && network_range(&network, range, own->family) && !ip_within(&network, own))
            *found = wanted ? gives(&network, wanted) : choose_in(w, &network);
    }
    return rc;
}

static int choose(const struct wish *w, const struct ip *own)
{
    bool found;
    int rc = try_networks(w, own, NULL, &found);
    return rc || found ? rc
                       : err_set(&w->call->err, ERR_INTERNAL,
                                 "failed to allocate a serviceIP: range is full (%s)", w->name);
}

static int take(const struct wish *w, const struct ip *own, const struct ip *wanted)
{
    char ip[IP_TEXT_MAX], network[IP_TEXT_MAX];
    bool found;
    int rc = try_networks(w, own, wanted, &found);
    ip_print(ip, wanted);
    if (rc || (found && reserve(w, ip)))
        return rc;
    mem_auto char *why = found ? mem_printf("failed to allocate IP %s: provided IP is already allocated", ip)
                               : mem_printf("failed to allocate IP %s: the provided IP is not in the valid "
                                            "range. The range of valid IPs is %s",
                                            ip, ip_print_network(network, own));
    return refuse(w, "spec.clusterIPs", w->ips, why);
}

/* An address is kept in one spelling, by which it is found. */
static int settle_address(const struct wish *w, size_t index, const struct ip *own)
{
    struct ip wanted;
    char text[IP_TEXT_MAX];
    if (index >= json_array_size(w->ips))
        return choose(w, own);
    if (!ip_parse(&wanted, item(w->ips, index)) || wanted.family != own->family)
        return 0;
    json_array_set_new(w->ips, index, json_string(ip_print(text, &wanted)));
    return *item(json_at(w->live, "clusterIPs"), index) ? 0 : take(w, own, &wanted);
}

/* Makes the lists say what the client means, who may have named only clusterIP, or nothing of what the
 * Service has. False: the two contradict each other. */
static bool complete_lists(const struct wish *w)
{
    const char *ip = json_str_or_empty(w->spec, "clusterIP");
    if (!json_array_size(w->families))
        json_array_extend(w->families, json_at(w->live, "ipFamilies"));
    if (json_array_size(w->ips))
        return *ip ? !strcmp(ip, item(w->ips, 0)) : w->live != NULL;
    if (*ip && strcmp(ip, json_str_or_empty(w->live, "clusterIP")) != 0)
        json_array_append_new(w->ips, json_string(ip));
    else
        json_array_extend(w->ips, json_at(w->live, "clusterIPs"));
    return true;
}

/* A list that may be changed: the spec can share it with the live object. */
static json_t *own_list(json_t *spec, const char *member)
{
    json_object_set_new(spec, member, json_copy(json_array_ensure(spec, member)));
    return json_object_get(spec, member);
}

int allocate_addresses(struct api_call *call, json_t *service)
{
    json_t *spec = json_object_get(service, "spec");
    const struct wish w = {.call = call,
                           .name = kube_name(service),
                           .live = json_at(call->live, "spec"),
                           .spec = spec,
                           .ips = own_list(spec, "clusterIPs"),
                           .families = own_list(spec, "ipFamilies"),
                           .cluster = allocator_networks(call->server->allocator)};
    if (!complete_lists(&w))
        return 0;
    int rc = settle_policy(&w);
    if (!rc)
        rc = settle_families(&w);
    enum ip_family families[IP_FAMILIES];
    size_t count = strcmp(item(w.ips, 0), "None") ? network_service_families(families, service) : 0;
    for (size_t i = 0; !rc && i < count; i++) {
        const struct ip *own = ip_pair_find(w.cluster, families[i]);
        rc = own ? settle_address(&w, i, own) : 0;
    }
    json_set_str(spec, "clusterIP", item(w.ips, 0));
    return rc;
}
