/* See host_endpoints.h. */
#include "proxy/host_endpoints.h"

#include "base/mem.h"
#include "codec/json.h"

#include <netinet/in.h>
#include <string.h>

static const char *own_address(const struct proxy_model *m, const char *node_name, enum ip_family family)
{
    return proxy_model_ip(json_at(m->nodes, node_name), "inner", family);
}

/* ---- which there are ---- */

static bool has_endpoint(const json_t *slice, const char *address)
{
    json_t *endpoint;
    size_t i;
    json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
    {
        if (!strcmp(json_str_or_empty(endpoint, "ip"), address))
            return true;
    }
    return false;
}

static void add_ports(json_t *ports, const json_t *slice)
{
    const char *name;
    json_t *numbers;
    json_object_foreach(json_at(slice, "ports"), name, numbers)
    {
        mem_auto char *protocol = mem_strndup(name, strcspn(name, " "));
        int number = (int)json_integer_value(json_array_get(numbers, 0));
        mem_auto char *key = mem_printf("%s . %d", protocol, number);
        json_object_set_new(ports, key, json_pack("{ss si}", "protocol", protocol, "port", number));
    }
}

static json_t *ports_at(const struct proxy_model *m, const char *address)
{
    json_t *ports = json_object(), *service, *slice;
    const char *name, *key;
    json_object_foreach(m->services, name, service)
    {
        if (!address || !json_bool_at(service, "hosts") || json_at(m->refused, name))
            continue;
        json_object_foreach(json_object_get(m->slices, name), key, slice)
        {
            if (has_endpoint(slice, address))
                add_ports(ports, slice);
        }
    }
    return ports;
}

void host_endpoints_follow(struct proxy_model *m, const char *node_name)
{
    json_t *now = json_pack("[oo]", ports_at(m, own_address(m, node_name, IP_V4)),
                            ports_at(m, own_address(m, node_name, IP_V6)));
    m->stale_nodes |= !json_equal(now, m->host_endpoints);
    json_decref(m->host_endpoints);
    m->host_endpoints = now;
}

/* ---- routes ---- */

static void add_last_resorts(struct routes *routes, json_t *ports, enum ip_family family, uint32_t number)
{
    const char *key;
    json_t *port;
    json_object_foreach(ports, key, port)
    {
        const char *name = json_str_or_empty(port, "protocol");
        uint16_t protocol = !strcmp(name, "tcp")   ? IPPROTO_TCP
                            : !strcmp(name, "udp") ? IPPROTO_UDP
                                                   : IPPROTO_SCTP;
        routes_add(routes, &(struct route){.kind = ROUTE_PORT_RULE,
                                           .number = number,
                                           .protocol = protocol,
                                           .port = (uint16_t)json_int_or(0, port, "port"),
                                           .network.family = family});
    }
}

/* The rules for marks do not depend on the endpoints: connections outlast those. */
void host_endpoints_add_routes(struct routes *routes, const struct proxy_model *m, const char *node_name,
                               const json_t *ways)
{
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        struct route rule = {.kind = ROUTE_OWN_RULE};
        json_t *way;
        size_t i;
        if (!ip_parse(&rule.network, own_address(m, node_name, family)))
            continue;
        json_array_foreach(json_array_get(ways, family), i, way)
        {
            if (!json_bool_at(way, "hosts"))
                continue;
            rule.number = (uint32_t)json_int_or(0, way, "number");
            routes_add(routes, &rule);
        }
        if (rule.number) /* any will do */
            add_last_resorts(routes, json_array_get(m->host_endpoints, family), family, rule.number);
    }
}

/* ---- rules ---- */

/* What this node does as B. A client that sends datagrams may turn from A to this node itself. */
static void add_chains(json_t *t, const struct ruleset_scope *s, const char *own)
{
    const char *ip = s->ip;
    table_rule(t, "returns",
               "%s daddr %s ct direction original meta l4proto . th dport @host_endpoints jump hosts_in", ip,
               own);
    table_rule(t, "hosts_in", "%s saddr != %s %s saddr != @nodes ether saddr vmap @via_links", ip, s->cluster,
               ip);
    table_rule(t, "hosts_in", "ct mark set ct mark and %#x", ~RULESET_VIA);
    /* What comes in needs the mark for rp_filter, and a "too big" for finding the route that it is about. */
    table_rule(t, "returns", "%s daddr %s ct direction original ct mark and %#x != 0 goto hosts_mark", ip,
               own, RULESET_VIA);
    table_chain(t, "hosts_out", "route hook output priority -150");
    table_rule(t, "hosts_out", "%s saddr %s ct direction reply ct mark and %#x != 0 goto hosts_mark", ip, own,
               RULESET_VIA);
    table_rule(t, "hosts_mark", "meta mark set meta mark or %#x ct mark and %#x vmap @via_marks", RULESET_OWN,
               RULESET_VIA);
}

void host_endpoints_add_rules(json_t *table, const struct ruleset_scope *scope, const struct proxy_model *m,
                              const json_t *ways)
{
    const char *key;
    json_t *each;
    bool any = false;
    size_t i;
    json_array_foreach(ways, i, each)
    {
        if (!json_bool_at(each, "hosts"))
            continue;
        table_rule(table, "keep", "%s daddr %s ct mark and %#x != 0 goto kept", scope->ip,
                   json_str_or_empty(each, "gateway"), RULESET_HOSTS);
        any = true;
    }
    if (!any)
        return;
    table_set(table, "host_endpoints", "inet_proto . inet_service");
    json_object_foreach(json_array_get(m->host_endpoints, scope->family), key, each)
        table_element(table, "host_endpoints", NULL, "%s", key);
    add_chains(table, scope, own_address(m, scope->options->node_name, scope->family));
}
