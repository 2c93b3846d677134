/* See host_plan.h. */
#include "proxy/host_plan.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "host/host_ranges.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/param.h>

#define OUTSIDE_MAX 32
/* `ip rule add` numbers a rule one below the first, so a few numbers have to stay free for that. */
#define RULE_PRIORITY_MIN 8

json_t *host_plan_addresses(const struct host_state *host)
{
    json_t *addresses = json_array();
    char text[IP_TEXT_MAX];
    for (size_t i = 0; i < host->address_count; i++)
        if (!host->addresses[i].floating)
            json_array_append_new(addresses, json_string(ip_print(text, &host->addresses[i].address)));
    return addresses;
}

bool host_plan_dns_host(char out[IP_TEXT_MAX], const struct host_state *host, const struct ip *node_ip)
{
    if (host_link_with(host, node_ip))
        return ip_print(out, node_ip);
    for (size_t i = 0; i < host->address_count; i++) {
        const struct host_ip *ip = &host->addresses[i];
        if (ip->address.family == node_ip->family && host_address_is_regular(ip) &&
            !ip_is_special(&ip->address))
            return ip_print(out, &ip->address);
    }
    return false;
}

/* ---- overlaps ---- */

struct overlaps {
    const struct host_state *host;
    const struct proxy_model *model;
    struct ip_pair foreign_bridge; /* the networks of this node, if their bridge is not katena's */
    const char *dns_address;
    json_t *outside;
    char *message;
};

static bool is_address_of_a_node(const struct proxy_model *m, const struct ip *address)
{
    char text[IP_TEXT_MAX];
    const char *name;
    json_t *node;
    ip_print(text, address);
    json_object_foreach(m->nodes, name, node)
    {
        if (json_has_text(json_at(node, "addresses"), text))
            return true;
    }
    return false;
}

/* Administrators add such routes to reach the cluster itself. */
static bool leads_into_cluster(const struct overlaps *o, const struct host_route *route)
{
    const struct host_link *link = host_link_at(o->host, route->interface);
    const struct ip *own = ip_pair_find(&o->foreign_bridge, route->network.family);
    if (own && ip_within(&route->network, own))
        return true;
    if (route->has_gateway)
        return is_address_of_a_node(o->model, &route->gateway);
    return link && (*link->mac || link->loopback) && !host_depends_on(o->host, &route->network);
}

static bool has_pods_and_more(const struct proxy_model *m, const struct ip *network)
{
    const char *name;
    json_t *node;
    struct ip pods;
    json_object_foreach(m->nodes, name, node)
    {
        if (ip_parse_network(&pods, proxy_model_ip(node, "pods", network->family)) &&
            pods.bits > network->bits && ip_within(&pods, network))
            return true;
    }
    return false;
}

static bool is_address_of_a_service(const struct overlaps *o, const char *address)
{
    const char *name;
    json_t *service;
    json_object_foreach(o->model->services, name, service)
    {
        if (json_has_text(json_at(service, "ips"), address))
            return true;
    }
    return !strcmp(address, o->dns_address ?: "");
}

static void check_name_servers(struct overlaps *o, const struct ip *range, const char *kind)
{
    char text[IP_TEXT_MAX], address[IP_TEXT_MAX];
    for (size_t i = 0; i < o->host->name_server_count; i++) {
        const struct ip *server = &o->host->name_servers[i];
        if (!ip_within(server, range) || is_address_of_a_service(o, ip_print(address, server)))
            continue;
        if (!o->message)
            o->message =
                mem_printf("the host's name server %s is in the cluster's %s range %s, so it may not "
                           "be reachable. Use another one",
                           address, kind, ip_print_network(text, range));
        if (!json_has_text(o->outside, ip_print_network(text, server)))
            json_array_append_new(o->outside, json_string(text));
    }
}

static void check_range(struct overlaps *o, const struct ip *range, const char *kind)
{
    char text[IP_TEXT_MAX], network[HOST_ROUTE_TEXT_MAX];
    for (size_t i = 0; i < o->host->route_count && json_array_size(o->outside) < OUTSIDE_MAX; i++) {
        const struct host_route *route = &o->host->routes[i];
        if (!host_route_collides(o->host, route, range) || leads_into_cluster(o, route))
            continue;
        if (!o->message)
            o->message =
                mem_printf("the host's network %s overlaps the cluster's %s range %s, so some "
                           "addresses cannot be reached. Renumber that network",
                           host_route_print(network, o->host, route), kind, ip_print_network(text, range));
        ip_print_network(text, &route->network);
        if (!has_pods_and_more(o->model, &route->network) && !json_has_text(o->outside, text))
            json_array_append_new(o->outside, json_string(text));
    }
    check_name_servers(o, range, kind);
}

char *host_plan_overlaps(json_t *outside, const struct host_state *host, const struct proxy_model *m,
                         const struct proxy_options *options)
{
    struct overlaps o = {.host = host, .model = m, .dns_address = options->dns_address, .outside = outside};
    struct pod_ranges pods = {.count = 0};
    struct ip_pair services;
    if (options->pod_cidr)
        pod_ranges_parse(&pods, options->cluster_cidr);
    ip_pair_parse_networks(&o.foreign_bridge, options->bridge ? NULL : options->pod_cidr);
    for (size_t k = 0; k < pods.count; k++)
        for (size_t i = 0; i < pods.items[k].count; i++)
            check_range(&o, &pods.items[k].items[i], "pod");
    ip_pair_parse_networks(&services, options->service_cidr);
    for (size_t i = 0; i < services.count; i++)
        check_range(&o, &services.items[i], "Service");
    return o.message;
}

void host_plan_spare_routes(struct routes *routes, const struct host_state *host)
{
    size_t kept = 0;
    for (size_t i = 0; i < routes->count; i++) {
        const struct route *route = &routes->items[i];
        if ((route->kind != ROUTE_PODS && route->kind != ROUTE_FAR) ||
            !host_depends_on(host, &route->network))
            routes->items[kept++] = *route;
    }
    routes->count = kept;
}

/* ---- routing rules ---- */

static bool has_vpn_for_all(const struct host_state *host)
{
    bool has_rule = false, has_route = false;
    for (const struct host_rule *rule = host->rules; rule < host->rules + host->rule_count; rule++)
        has_rule |= rule->source.family == IP_V4 && !rule->source.bits && !rule->needs_mark &&
                    rule->action == FR_ACT_TO_TBL && rule->protocol != HOST_OWN_PROTOCOL &&
                    (rule->table < RT_TABLE_DEFAULT || rule->table > RT_TABLE_LOCAL);
    for (const struct host_route *route = host->routes; route < host->routes + host->route_count; route++)
        has_route |= route->network.family == IP_V4 && !route->network.bits && !route->main_table &&
                     route->protocol != HOST_OWN_PROTOCOL;
    return has_rule && has_route;
}

static bool host_uses(const struct host_state *host, const struct ip *range)
{
    bool uses = false;
    for (size_t i = 0; i < host->route_count; i++)
        uses |= host_route_collides(host, &host->routes[i], range);
    for (size_t i = 0; i < host->name_server_count; i++)
        uses |= ip_within(&host->name_servers[i], range);
    return uses;
}

void host_plan_bypass_vpn(struct routes *routes, const struct host_state *host, const char *service_cidr)
{
    struct ip_pair services;
    const struct ip *range =
        ip_pair_parse_networks(&services, service_cidr) ? ip_pair_find(&services, IP_V4) : NULL;
    if (!range || !has_vpn_for_all(host) || host_uses(host, range))
        return;
    routes_add(routes, &(struct route){.kind = ROUTE_FIRST, .network = *range});
    routes_add(routes, &(struct route){.kind = ROUTE_FIRST_RULE, .network.family = IP_V4});
}

static bool may_match_replies(const struct host_rule *rule, const struct ip_pair *pods)
{
    const struct ip *own = ip_pair_find(pods, rule->source.family);
    return own && rule->priority && rule->priority <= ROUTES_RULE_PRIORITY && !rule->needs_mark &&
           rule->protocol != HOST_OWN_PROTOCOL && rule->table != RT_TABLE_LOCAL &&
           (ip_within(own, &rule->source) || ip_within(&rule->source, own));
}

/* They never precede a rule that refuses packets. */
uint32_t host_plan_rule_priority(uint32_t *blocker, const struct host_state *host, const char *pod_cidr)
{
    uint32_t first_lookup = ROUTES_RULE_PRIORITY + 1, lowest = RULE_PRIORITY_MIN;
    struct ip_pair pods;
    ip_pair_parse_networks(&pods, pod_cidr);
    for (size_t i = 0; i < host->rule_count; i++) {
        const struct host_rule *rule = &host->rules[i];
        if (!may_match_replies(rule, &pods))
            continue;
        if (rule->action == FR_ACT_TO_TBL)
            first_lookup = MIN(first_lookup, rule->priority);
        else if (rule->action >= FR_ACT_BLACKHOLE)
            lowest = MAX(lowest, MIN(rule->priority + 1, ROUTES_RULE_PRIORITY));
    }
    *blocker = first_lookup <= lowest ? first_lookup : 0;
    return MAX(first_lookup - 1, lowest);
}

/* Either rule would take the packets of the other. */
static bool collides(const struct host_rule *rule, uint32_t number)
{
    return rule->needs_mark && rule->protocol != HOST_OWN_PROTOCOL &&
           ((number & rule->mark_mask) == rule->mark || (rule->mark & RULESET_VIA) == number);
}

char *host_plan_mark_collision(const struct host_state *host, const json_t *ways)
{
    for (const struct host_rule *rule = host->rules; rule < host->rules + host->rule_count; rule++) {
        const json_t *of_family = json_array_get(ways, rule->source.family);
        for (size_t i = 0; i < json_array_size(of_family); i++)
            if (collides(rule, (uint32_t)json_int_or(0, json_array_get(of_family, i), "number")))
                return mem_printf(
                    "the routing rule with priority %u (see `ip rule`) uses the mark %#x, as katena "
                    "does for replies to another node. Give it a multiple of 0x10000",
                    rule->priority, rule->mark);
    }
    return NULL;
}
