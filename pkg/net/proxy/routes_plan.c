/* Computes the desired routes; see routes.h. */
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
static bool route_to(struct route *out, const json_t *node, const struct pod_ranges *ranges,
                     enum ip_family family)
{
    const char *gateway = proxy_model_ip(node, "inner", family);
    *out = (struct route){.kind = ROUTE_PODS};
    return ip_parse_network(&out->network, proxy_model_ip(node, "pods", family)) &&
           pod_ranges_find(ranges, &out->network) && ip_parse(&out->gateway, gateway) &&
           !ip_is_loopback(gateway);
}

static bool same_pods(const json_t *a, const json_t *b)
{
    return json_equal(json_at(a, "pods"), json_at(b, "pods"));
}

/* A node's number follows from its network, so it stays while others come and go. 0: it has none. */
static uint32_t number_of(const json_t *node, const struct pod_ranges *ranges, enum ip_family family)
{
    struct route route;
    if (!route_to(&route, node, ranges, family) || pod_ranges_index(ranges, &route.network) >= RULESET_VIA)
        return 0;
    return (uint32_t)pod_ranges_index(ranges, &route.network) + 1;
}

/* Whether there is a Service that keeps its clients' addresses, and has this member. */
static bool any_keeps(const struct proxy_model *m, const char *member)
{
    const char *name;
    json_t *service;
    json_object_foreach(m->services, name, service)
    {
        if (json_bool_at(service, "keeps") && json_bool_at(service, member))
            return true;
    }
    return false;
}

/* What decides about the ways of one family. */
struct way_terms {
    const json_t *own;
    const struct pod_ranges *ranges;
    enum ip_family family;
    const char *tunnel;
    bool balancers, node_ports; /* older programs have ways only while there are such */
    bool hosts;                 /* a Service asks for them */
};

/* NULL: there is none, as in the next. */
static json_t *way_through_neighbour(const struct way_terms *t, const json_t *node)
{
    bool all = json_bool_at(node, "allWays");
    if (!json_at(t->own, "link") || !json_at(node, "link") ||
        !(all || t->balancers || (t->node_ports && json_bool_at(node, "nodePorts"))))
        return NULL;
    return json_pack("{si ss ss ss sb sb}", "number", (int)number_of(node, t->ranges, t->family), "pods",
                     proxy_model_ip(node, "pods", t->family), "link", json_str(node, "link"), "gateway",
                     proxy_model_ip(node, "inner", t->family), "allWays", all, "hosts",
                     t->hosts && json_bool_at(node, "hosts"));
}

static json_t *way_through_tunnel(const struct way_terms *t, const json_t *node)
{
    char interface[IFNAMSIZ];
    uint32_t number = number_of(node, t->ranges, t->family);
    /* WireGuard lets in only the addresses of a peer's pods. */
    if (!json_bool_at(node, "allWays") || json_at(node, "wireguard") || json_at(t->own, "wireguard"))
        return NULL;
    return json_pack("{si ss ss}", "number", (int)number, "pods", proxy_model_ip(node, "pods", t->family),
                     "interface", routes_interface(interface, t->tunnel, number));
}

json_t *routes_ways_back(const struct proxy_model *m, const struct ruleset_options *options,
                         routes_able_fn *able, void *arg)
{
    json_t *ways = json_pack("[[][]]"), *node;
    struct pod_ranges ranges;
    const char *name;
    if (!options->pod_cidr || !any_keeps(m, "keeps") || !pod_ranges_parse(&ranges, options->cluster_cidr))
        return ways;
    struct way_terms t = {.own = json_object_get(m->nodes, options->node_name),
                          .ranges = &ranges,
                          .tunnel = options->tunnel,
                          .balancers = any_keeps(m, "onNodes"),
                          .node_ports = any_keeps(m, "nodePorts"),
                          .hosts = any_keeps(m, "hosts")};
    for (t.family = IP_V4; t.family <= IP_V6; t.family++) {
        if (!number_of(t.own, &ranges, t.family))
            continue;
        json_object_foreach(m->nodes, name, node)
        {
            if (number_of(node, &ranges, t.family) && !same_pods(node, t.own) && (!able || able(arg, name)))
                json_array_append_new(json_array_get(ways, t.family), json_at(m->far, name)
                                                                          ? way_through_tunnel(&t, node)
                                                                          : way_through_neighbour(&t, node));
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
        struct route back = {.kind = json_at(way, "interface") ? ROUTE_FAR_BACK : ROUTE_BACK,
                             .number = number,
                             .network.family = own->family};
        if (back.kind == ROUTE_BACK)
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
    struct pod_ranges ranges;
    struct ip_pair pods;
    struct route route;
    const char *name;
    json_t *node;
    if (!ip_pair_parse_networks(&pods, options->pod_cidr) ||
        !pod_ranges_parse(&ranges, options->cluster_cidr))
        return routes;
    const struct ip_pair *families = ranges.items;
    json_object_foreach(m->nodes, name, node)
    {
        for (size_t i = 0; i < families->count; i++)
            if (!json_at(m->far, name) && !same_pods(node, own) &&
                route_to(&route, node, &ranges, families->items[i].family))
                routes_add(&routes, &route);
    }
    struct far_networks far = routes_far(m, options, ways);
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
            return mem_printf("the pod CIDR %s of this node is also that of node %s, which had it first: "
                              "they cannot reach each other's pods. Drain this node and restart katena on it",
                              cidr, name);
    }
    return NULL;
}

/* ---- the tunnel ---- */

const char *routes_interface(char out[IFNAMSIZ], const char *tunnel, uint32_t number)
{
    if (number)
        snprintf(out, IFNAMSIZ, "%.*s-%0*x", IFNAMSIZ - 2 - ROUTES_WAY_DIGITS, tunnel, ROUTES_WAY_DIGITS,
                 number & RULESET_VIA);
    else
        snprintf(out, IFNAMSIZ, "%s", tunnel);
    return out;
}

static uint32_t far_way_of(const json_t *node, const json_t *ways, enum ip_family family)
{
    json_t *way;
    size_t i;
    json_array_foreach(json_array_get(ways, family), i, way)
    {
        if (json_at(way, "interface") &&
            json_equal(json_at(way, "pods"), json_array_get(json_at(node, "pods"), family)))
            return (uint32_t)json_int_or(0, way, "number");
    }
    return 0;
}

struct far_networks routes_far(const struct proxy_model *m, const struct ruleset_options *options,
                               const json_t *ways)
{
    const json_t *own = json_object_get(m->nodes, options->node_name);
    struct far_networks far = {.count = 0};
    struct pod_ranges ranges;
    const char *name;
    json_t *value;
    if (!options->pod_cidr || !pod_ranges_parse(&ranges, options->cluster_cidr))
        return far;
    const struct ip_pair *families = ranges.items;
    far.items = mem_calloc(json_object_size(m->far) * families->count + 1, sizeof(*far.items));
    json_object_foreach(m->far, name, value)
    {
        const json_t *node = json_object_get(m->nodes, name);
        for (size_t i = 0; i < families->count && !same_pods(node, own); i++) {
            struct far_network *next = &far.items[far.count];
            snprintf(next->node, sizeof(next->node), "%s", name);
            next->way = far_way_of(node, ways, families->items[i].family);
            far.count +=
                ip_parse_network(&next->network, proxy_model_ip(node, "pods", families->items[i].family)) &&
                pod_ranges_find(&ranges, &next->network);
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

const char *routes_packet_to(const struct far_networks *far, uint32_t interface, const uint8_t *bytes,
                             size_t len)
{
    struct ip from, to;
    if (!read_ends(&from, &to, bytes, len))
        return NULL;
    if (!interface)
        return node_with(far, &to);
    for (size_t i = 0; i < far->count; i++)
        if (far->items[i].way == interface && far->items[i].network.family == to.family)
            return far->items[i].node;
    return NULL;
}

static uint32_t way_through(const struct far_networks *far, const char *node, enum ip_family family)
{
    for (size_t i = 0; i < far->count; i++)
        if (far->items[i].way && far->items[i].network.family == family && !strcmp(far->items[i].node, node))
            return far->items[i].way;
    return 0;
}

static bool is_in(const struct ip *address, const struct ip_pair *networks)
{
    const struct ip *network = ip_pair_find(networks, address->family);
    return network && ip_within(address, network);
}

/* A node speaks for its pods, to those here or to a client of this node; and for its clients, to pods here.
 */
int routes_packet_from(const struct far_networks *far, const struct routes_home *home, const char *node,
                       const uint8_t *bytes, size_t len)
{
    struct ip from, to;
    if (!read_ends(&from, &to, bytes, len))
        return -1;
    uint32_t way = way_through(far, node, to.family);
    const char *sender = node_with(far, &from), *host = node_with(far, &to);
    bool for_pod = host ? !*host : is_in(&to, &home->pods);
    if (sender && !strcmp(sender, node))
        return for_pod || (way && !pod_ranges_find(&home->cluster, &to)) ? 0 : -1;
    return for_pod && way && !pod_ranges_find(&home->cluster, &from) ? (int)way : -1;
}
