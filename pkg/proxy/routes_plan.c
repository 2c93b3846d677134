/* Which routes there are to be; see routes.h. */
#include "proxy/routes.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>
#include <string.h>

void routes_add(struct routes *routes, const struct route *route)
{
    routes->items = mem_reallocarray(routes->items, routes->count + 1, sizeof(*route));
    routes->items[routes->count++] = *route;
}

/* The route to a node's pods; false when there is none to make. */
static bool route_to(struct route *out, const json_t *node, const struct ip *cluster)
{
    const char *gateway = proxy_model_ip(node, "inner", cluster->family);
    *out = (struct route){.kind = ROUTE_PODS};
    return ip_parse_network(&out->network, proxy_model_ip(node, "pods", cluster->family)) &&
           ip_within(&out->network, cluster) && ip_parse(&out->gateway, gateway) && !ip_is_loopback(gateway);
}

static bool same_pods(const json_t *a, const json_t *b)
{
    return json_equal(json_at(a, "pods"), json_at(b, "pods"));
}

/* A node's number follows from its network, so it stays while others come and go. NULL: it has no way. */
static json_t *way_through(const json_t *node, const struct ip *cluster)
{
    struct route route;
    if (!json_at(node, "link") || !route_to(&route, node, cluster) ||
        ip_part_index(cluster, &route.network) >= RULESET_VIA)
        return NULL;
    return json_pack("{si ss ss ss}", "number", (int)ip_part_index(cluster, &route.network) + 1, "pods",
                     proxy_model_ip(node, "pods", cluster->family), "link", json_str(node, "link"), "gateway",
                     proxy_model_ip(node, "inner", cluster->family));
}

static bool any_keeps(const struct proxy_model *m, bool balanced)
{
    const char *name;
    json_t *service;
    json_object_foreach(m->services, name, service)
    {
        if (json_bool_at(service, "keeps") && (!balanced || json_bool_at(service, "onNodes")))
            return true;
    }
    return false;
}

json_t *routes_ways_back(const struct proxy_model *m, const struct ruleset_options *options,
                         routes_able_fn *able, void *arg)
{
    const json_t *own = json_object_get(m->nodes, options->node_name);
    json_t *ways = json_pack("[[][]]"), *node;
    struct ip_pair clusters;
    const char *name;
    if (!options->pod_cidr || !any_keeps(m, false) ||
        !ip_pair_parse_networks(&clusters, options->cluster_cidr))
        return ways;
    bool balanced = any_keeps(m, true);
    for (const struct ip *cluster = clusters.items; cluster < clusters.items + clusters.count; cluster++) {
        json_auto_t *through_here = way_through(own, cluster);
        json_object_foreach(m->nodes, name, node)
        {
            bool prepared = balanced || json_bool_at(node, "nodePorts");
            if (through_here && prepared && !json_at(m->far, name) && !same_pods(node, own) &&
                (!able || able(arg, name)))
                json_array_append_new(json_array_get(ways, cluster->family), way_through(node, cluster));
        }
    }
    return ways;
}

static void add_ways(struct routes *routes, const json_t *ways, const struct ip *own)
{
    json_t *way;
    size_t i;
    json_array_foreach(json_array_get(ways, own->family), i, way)
    {
        uint32_t number = (uint32_t)json_int_or(0, way, "number");
        struct route back = {.kind = ROUTE_BACK, .number = number, .network.family = own->family};
        ip_parse(&back.gateway, json_str(way, "gateway"));
        routes_add(routes, &back);
        routes_add(routes, &(struct route){.kind = ROUTE_RULE, .number = number, .network = *own});
    }
}

static void add_last(struct routes *routes, const char *service_cidr)
{
    struct ip_pair services;
    if (!ip_pair_parse_networks(&services, service_cidr))
        return;
    for (size_t i = 0; i < services.count; i++)
        routes_add(routes, &(struct route){.kind = ROUTE_LAST, .network = services.items[i]});
    if (ip_pair_find(&services, IP_V6))
        routes_add(routes, &(struct route){.kind = ROUTE_LAST_RULE, .network.family = IP_V6});
}

struct routes routes_plan(const struct proxy_model *m, const struct ruleset_options *options,
                          const json_t *ways)
{
    const json_t *own = json_object_get(m->nodes, options->node_name);
    struct routes routes = {.count = 0};
    struct ip_pair clusters, pods;
    struct route route;
    const char *name;
    json_t *node;
    if (!ip_pair_parse_networks(&pods, options->pod_cidr) ||
        !ip_pair_parse_networks(&clusters, options->cluster_cidr))
        return routes;
    json_object_foreach(m->nodes, name, node)
    {
        for (size_t i = 0; i < clusters.count; i++)
            if (!json_at(m->far, name) && !same_pods(node, own) && route_to(&route, node, &clusters.items[i]))
                routes_add(&routes, &route);
    }
    struct far_networks far = routes_far(m, options);
    for (size_t i = 0; i < far.count; i++)
        routes_add(&routes, &(struct route){.kind = ROUTE_FAR, .network = far.items[i].network});
    free(far.items);
    for (size_t i = 0; i < pods.count; i++)
        add_ways(&routes, ways, &pods.items[i]);
    add_last(&routes, options->service_cidr);
    return routes;
}

char *routes_clash(const struct proxy_model *m, const char *node_name)
{
    const json_t *own = json_object_get(m->nodes, node_name);
    const char *four = proxy_model_ip(own, "pods", IP_V4), *name;
    const char *cidr = four ? four : proxy_model_ip(own, "pods", IP_V6);
    int64_t created = json_int_or(0, own, "created");
    json_t *node;
    json_object_foreach(m->nodes, name, node)
    {
        int64_t other = json_int_or(0, node, "created");
        bool earlier = other < created || (other == created && strcmp(name, node_name) < 0);
        if (cidr && earlier && same_pods(node, own))
            return mem_printf(
                "the pods' network %s of this node is also that of node %s, which had it first: "
                "they cannot reach each other's pods. Drain this node and restart katena on it",
                cidr, name);
    }
    return NULL;
}

/* ---- the tunnel ---- */

struct far_networks routes_far(const struct proxy_model *m, const struct ruleset_options *options)
{
    const json_t *own = json_object_get(m->nodes, options->node_name);
    struct far_networks far = {.count = 0};
    struct ip_pair clusters;
    const char *name;
    json_t *value;
    if (!options->pod_cidr || !ip_pair_parse_networks(&clusters, options->cluster_cidr))
        return far;
    far.items = mem_calloc(json_object_size(m->far) * clusters.count + 1, sizeof(*far.items));
    json_object_foreach(m->far, name, value)
    {
        const json_t *node = json_object_get(m->nodes, name);
        for (size_t i = 0; i < clusters.count && !same_pods(node, own); i++) {
            struct far_network *next = &far.items[far.count];
            snprintf(next->node, sizeof(next->node), "%s", name);
            far.count +=
                ip_parse_network(&next->network, proxy_model_ip(node, "pods", clusters.items[i].family)) &&
                ip_within(&next->network, &clusters.items[i]);
        }
    }
    return far;
}

static bool read_ends(struct ip *from, struct ip *to, const uint8_t *bytes, size_t len)
{
    static const struct {
        size_t version, size, from, to;
    } headers[IP_FAMILIES] = {[IP_V4] = {4, 20, 12, 16}, [IP_V6] = {6, 40, 8, 24}};
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        if (len < headers[family].size || (size_t)(*bytes >> 4) != headers[family].version)
            continue;
        *from = ip_from_bytes(family, bytes + headers[family].from);
        *to = ip_from_bytes(family, bytes + headers[family].to);
        return true;
    }
    return false;
}

static const char *node_with(const struct far_networks *far, const struct ip *address)
{
    for (size_t i = 0; i < far->count; i++)
        if (ip_within(address, &far->items[i].network))
            return far->items[i].node;
    return NULL;
}

const char *routes_packet_to(const struct far_networks *far, const uint8_t *bytes, size_t len)
{
    struct ip from, to;
    return read_ends(&from, &to, bytes, len) ? node_with(far, &to) : NULL;
}

const char *routes_packet_from(const struct far_networks *far, const struct ip_pair *pods,
                               const uint8_t *bytes, size_t len)
{
    struct ip from, to;
    const struct ip *own = read_ends(&from, &to, bytes, len) ? ip_pair_find(pods, to.family) : NULL;
    const char *host = own ? node_with(far, &to) : NULL;
    return own && (host ? !*host : ip_within(&to, own)) ? node_with(far, &from) : NULL;
}
