/*
 * The rules of one Service; see ruleset.h. Each of its ports has some of these:
 *
 *     svc-HASH      marks what must come back through this host, and picks an endpoint
 *     own-HASH      the same with the endpoints of this node (internalTrafficPolicy: Local)
 *     ext-HASH      what comes from outside goes to this node's endpoints (externalTrafficPolicy: Local)
 *     lb-HASH       lets the load balancer's clients in, and no others
 *     port-HASH     has the clients of the node port keep their addresses (ruleset_return.c)
 *     ip-HASH       the same for those of external IPs
 *     sticky-HASH   an endpoint's chain, and the set in which the kernel remembers its clients
 */
#include "proxy/ruleset.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

/* The port that is worked on. */
struct port {
    const struct ruleset_scope *scope;
    const json_t *service, *slices, *node;
    const char *service_name, *name, *protocol;
    int number, node_port;
    bool withheld;
    bool own_api; /* it is the API's, and the addresses of some nodes may be out of reach */
};

static struct port port_of(const struct ruleset_scope *scope, const struct proxy_model *m,
                           const char *service, const json_t *port)
{
    return (struct port){.scope = scope,
                         .service = json_object_get(m->services, service),
                         .slices = json_object_get(m->slices, service),
                         .node = json_object_get(m->nodes, scope->options->node_name),
                         .service_name = service,
                         .name = json_str_or_empty(port, "name"),
                         .protocol = json_str_or_empty(port, "protocol"),
                         .number = (int)json_int_or(0, port, "port"),
                         .node_port = (int)json_int_or(0, port, "nodePort"),
                         .withheld = json_bool_at(port, "withheld"),
                         .own_api = json_object_size(m->far) && !strcmp(service, PROXY_MODEL_API)};
}

/* ---- which endpoints ---- */

/* The number behind the port in a slice; 0: none. */
static int slice_port(const struct port *p, const json_t *slice)
{
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(slice, "ports"), i, port)
    {
        if (!strcmp(json_str_or_empty(port, "name"), p->name) &&
            !strcmp(json_str_or_empty(port, "protocol"), p->protocol))
            return (int)json_int_or(0, port, "port");
    }
    return 0;
}

static bool is_here(const struct port *p, const json_t *endpoint)
{
    if (p->own_api)
        return json_equal(json_at(endpoint, "ip"),
                          json_array_get(json_at(p->node, "inner"), p->scope->family));
    return !strcmp(json_str_or_empty(endpoint, "node"), p->scope->options->node_name);
}

/* "IP . PORT" to each endpoint in this condition; here: of this node only. */
static json_t *targets_that_are(const struct port *p, const char *condition, bool here)
{
    json_t *targets = json_object(), *slice, *endpoint;
    const char *key;
    size_t i;
    json_object_foreach((json_t *)p->slices, key, slice)
    {
        int number = slice_port(p, slice);
        json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
        {
            const char *ip = json_str_or_empty(endpoint, "ip");
            if (!number || ip_family_of(ip) != p->scope->family || !json_bool_at(endpoint, condition) ||
                (here && !is_here(p, endpoint)))
                continue;
            mem_auto char *text = mem_printf("%s . %d", ip, number);
            json_object_set(targets, text, endpoint);
        }
    }
    return targets;
}

/* The ready ones, else those that still serve while they end. */
static json_t *targets_of(const struct port *p, bool here)
{
    json_auto_t *ready = targets_that_are(p, "ready", here);
    return json_object_size(ready) ? json_incref(ready) : targets_that_are(p, "serving", here);
}

/* Those that are meant for this node's zone. Hints count only when all have some. */
static json_t *targets_in_zone(const struct port *p, json_t *all)
{
    json_auto_t *close = json_object();
    json_t *endpoint, *zone;
    const char *key;
    size_t i;
    json_object_foreach(all, key, endpoint)
    {
        if (!json_array_size(json_at(endpoint, "zones")))
            return NULL;
        json_array_foreach(json_at(endpoint, "zones"), i, zone)
        {
            if (json_equal(json_at(zone, "name"), json_at(p->node, "zone")))
                json_object_set(close, key, endpoint);
        }
    }
    return json_incref(close);
}

/* Of this node, or of its zone, where the service prefers them and there are some; else of the cluster. */
static json_t *closest_targets(const struct port *p)
{
    json_auto_t *near =
        p->own_api || json_bool_at(p->service, "near") ? targets_that_are(p, "ready", true) : NULL;
    json_auto_t *all = targets_of(p, false);
    json_auto_t *close = targets_in_zone(p, all);
    return json_incref(json_object_size(near) ? near : json_object_size(close) ? close : all);
}

/* ---- chains ---- */

static void name_chain(char out[TABLE_NAME_MAX], const char *kind, const struct port *p)
{
    table_name(out, kind, "%s:%s/%s", p->service_name, p->name, p->protocol);
}

static void add_dnat(json_t *t, const char *chain, const struct port *p, const char *target)
{
    mem_auto char *ip = mem_strndup(target, strcspn(target, " "));
    mem_auto char *to = ip_with_port(ip, atoi(target + strlen(ip) + strlen(" . ")));
    table_rule(t, chain, "meta l4proto %s dnat %s to %s", p->protocol, p->scope->ip, to);
}

/* An endpoint's set stays as long as the endpoint does, so its clients do, whichever others come and go. */
static void add_sticky_choice(json_t *t, const char *chain, const struct port *p, const char **targets,
                              size_t count)
{
    struct buf choices buf_auto = BUF_INIT;
    int timeout_s = (int)json_int_or(0, p->service, "affinity");
    for (size_t i = 0; i < count; i++) {
        char name[TABLE_NAME_MAX];
        table_name(name, "sticky", "%s:%s/%s %s %d", p->service_name, p->name, p->protocol, targets[i],
                   timeout_s);
        table_set(t, name, "%s; flags dynamic,timeout; timeout %ds", p->scope->type, timeout_s);
        table_chain(t, name, NULL);
        table_rule(t, name, "update @%s { %s saddr }", name, p->scope->ip);
        add_dnat(t, name, p, targets[i]);
        table_rule(t, chain, "%s saddr @%s goto %s", p->scope->ip, name, name);
        buf_printf(&choices, "%s %zu : goto %s", i ? "," : "", i, name);
    }
    table_rule(t, chain, "numgen random mod %zu vmap {%s }", count, buf_str(&choices));
}

/* The rules that pick one of the targets. */
static void add_choice(json_t *t, const char *chain, const struct port *p, const json_t *targets)
{
    struct buf choices buf_auto = BUF_INIT;
    size_t count;
    mem_auto const char **names = json_sorted_keys(targets, &count);
    for (size_t i = 0; i < count; i++) {
        const json_t *endpoint = json_object_get(targets, names[i]);
        const char *ip = json_str_or_empty(endpoint, "ip");
        if (is_here(p, endpoint) || !*json_str_or_empty(endpoint, "node"))
            table_element(t, "hairpin", NULL, "%s . %s", ip, ip);
        buf_printf(&choices, "%s %zu : %s", i ? "," : "", i, names[i]);
    }
    if (count == 0)
        table_rule(t, chain, "drop");
    else if (json_int_or(0, p->service, "affinity") > 0)
        add_sticky_choice(t, chain, p, names, count);
    else if (count == 1)
        add_dnat(t, chain, p, names[0]);
    else
        table_rule(t, chain, "meta l4proto %s dnat %s to numgen random mod %zu map {%s }", p->protocol,
                   p->scope->ip, count, buf_str(&choices));
}

/* Without targets there is no chain, and its name is "". */
static void add_inner_chain(json_t *t, char chain[TABLE_NAME_MAX], const char *kind, const struct port *p,
                            const json_t *targets)
{
    *chain = '\0';
    if (json_object_size(targets) == 0)
        return;
    name_chain(chain, kind, p);
    /* Another node has chosen this one's endpoint, whose port is also one of the Service. */
    if (json_bool_at(p->service, "hosts"))
        table_rule(t, chain, "ct mark and %#x != 0 accept", RULESET_VIA);
    table_rule(t, chain, "%s saddr != %s meta mark set meta mark or %#x", p->scope->ip, p->scope->cluster,
               RULESET_MASQUERADE);
    add_choice(t, chain, p, targets);
}

/* What comes from pods or from this host itself may go to any endpoint, as it does by the cluster's address.
 */
static void add_outer_chain(json_t *t, char chain[TABLE_NAME_MAX], const struct port *p, const char *anywhere,
                            const json_t *own)
{
    name_chain(chain, "ext", p);
    table_rule(t, chain, "%s saddr %s goto %s", p->scope->ip, p->scope->cluster, anywhere);
    table_rule(t, chain, "fib saddr type local goto %s", anywhere);
    add_choice(t, chain, p, own);
}

static bool keeps(const struct port *p)
{
    return *p->scope->pods && json_bool_at(p->service, "keeps");
}

/* outer: the address that leads here is not one of the node. */
static void add_keeping(json_t *t, const char *chain, const struct port *p, bool outer)
{
    unsigned marks = (outer ? RULESET_OUTER : 0) | (json_bool_at(p->service, "hosts") ? RULESET_HOSTS : 0);
    table_rule(t, chain, "fib saddr type != local meta mark set meta mark or %#x", RULESET_KEEP);
    if (marks)
        table_rule(t, chain, "ct mark set ct mark or %#x", marks);
}

static void add_balancer_chain(json_t *t, char chain[TABLE_NAME_MAX], const struct port *p, const char *next)
{
    json_t *sources = json_object_get(p->service, "sources"), *source;
    size_t i;
    struct buf rules buf_auto = BUF_INIT; /* table_rule would copy the chain for each */
    name_chain(chain, "lb", p);
    if (keeps(p))
        add_keeping(t, chain, p, !json_bool_at(p->service, "onNodes"));
    json_array_foreach(sources, i, source)
    {
        if (ip_family_of(json_or_empty_(source)) == p->scope->family)
            buf_printf(&rules, "%s saddr %s goto %s\n", p->scope->ip, json_or_empty_(source), next);
    }
    if (sources)
        table_rule(t, chain, "%sdrop", buf_str(&rules));
    else
        table_rule(t, chain, "goto %s", next);
}

/* ---- what leads there ---- */

/* A node that is a balancer is so at all its addresses: the one in the status may be that of a router in
 * front of it. */
static bool balances(const struct port *p)
{
    return !p->withheld && proxy_model_balances(p->service, p->node, p->scope->family);
}

/* The addresses in a member of the service lead to a chain; "": they are refused. */
static void add_addresses(json_t *t, const char *map, const struct port *p, const char *member,
                          const char *chain)
{
    size_t i;
    json_t *ip;
    json_array_foreach(json_object_get(p->service, member), i, ip)
    {
        if (json_is_string(ip) && ip_family_of(json_string_value(ip)) == p->scope->family)
            table_element(t, *chain ? map : "dead_services", *chain ? chain : NULL, "%s . %s . %d",
                          json_or_empty_(ip), p->protocol, p->number);
    }
}

static void add_node_port(json_t *t, const struct port *p, const char *next)
{
    char chain[TABLE_NAME_MAX];
    if (*next && keeps(p)) {
        name_chain(chain, "port", p);
        add_keeping(t, chain, p, false);
        table_rule(t, chain, "goto %s", next);
        next = chain;
    }
    table_element(t, *next ? "service_node_ports" : "dead_node_ports", *next ? next : NULL, "%s . %d",
                  p->protocol, p->node_port);
}

static void add_external_ips(json_t *t, const struct port *p, const char *next)
{
    char chain[TABLE_NAME_MAX];
    if (*next && keeps(p) && json_at(p->service, "outer")) {
        name_chain(chain, "ip", p);
        add_keeping(t, chain, p, true);
        table_rule(t, chain, "goto %s", next);
        next = chain;
    }
    add_addresses(t, "outer_ips", p, "outer", next);
}

static void add_port(json_t *t, const struct port *p)
{
    json_auto_t *closest = closest_targets(p), *own = targets_of(p, true);
    char anywhere[TABLE_NAME_MAX] = "", inner[TABLE_NAME_MAX], outer[TABLE_NAME_MAX],
         balancer[TABLE_NAME_MAX] = "";
    add_inner_chain(t, anywhere, "svc", p, closest);
    memcpy(inner, anywhere, sizeof(inner));
    memcpy(outer, anywhere, sizeof(outer));
    if (json_bool_at(p->service, "localIn"))
        add_inner_chain(t, inner, "own", p, own);
    if (*anywhere && json_bool_at(p->service, "localOut"))
        add_outer_chain(t, outer, p, anywhere, own);
    add_addresses(t, "service_ips", p, "ips", inner);
    add_external_ips(t, p, outer);
    if (p->node_port)
        add_node_port(t, p, outer);
    if (p->withheld || !json_at(p->service, "balancer"))
        return;
    if (*outer)
        add_balancer_chain(t, balancer, p, outer);
    add_addresses(t, "outer_ips", p, "balancer", balancer);
    if (*outer && balances(p))
        table_element(t, "balancer_ports", balancer, "%s . %d", p->protocol, p->number);
}

json_t *ruleset_service(const struct ruleset_scope *scope, const struct proxy_model *m, const char *name)
{
    const json_t *service = json_object_get(m->services, name);
    json_t *table = json_object(), *port;
    size_t i;
    if (!proxy_model_ip(service, "ips", scope->family))
        return table;
    json_array_foreach(json_object_get(service, "ports"), i, port)
    {
        const struct port p = port_of(scope, m, name, port);
        add_port(table, &p);
    }
    return table;
}

/* ---- flows ---- */

static void add_flow(json_t *all, const char *ip, int port, json_t *targets)
{
    mem_auto char *destination = mem_printf("%s . %d", ip, port);
    json_object_set_new(all, destination, json_deep_copy(targets)); /* read without the lock */
}

static void add_flows(json_t *all, const struct port *p)
{
    static const char *const members[] = {"ips", "outer", "balancer"};
    json_auto_t *targets = targets_of(p, false);
    bool own_dns = p->scope->dns && p->number == 53 && json_object_size(targets) == 0;
    json_t *item;
    size_t i;
    for (size_t k = 0; k < sizeof(members) / sizeof(*members); k++) {
        json_array_foreach(json_object_get(p->service, members[k]), i, item)
        {
            const char *ip = json_string_value(item);
            if (ip && ip_family_of(ip) == p->scope->family && !(own_dns && !strcmp(ip, p->scope->dns)))
                add_flow(all, ip, p->number, targets);
        }
    }
    if (p->node_port)
        add_flow(all, "", p->node_port, targets);
    if (balances(p))
        add_flow(all, "", p->number, targets);
}

json_t *ruleset_udp_services(const struct ruleset_scope *scope, const struct proxy_model *m)
{
    json_t *all = json_object(), *service, *port;
    const char *name;
    size_t i;
    json_object_foreach(m->services, name, service)
    {
        json_array_foreach(json_object_get(service, "ports"), i, port)
        {
            if (strcmp(json_str_or_empty(port, "protocol"), "udp") != 0 ||
                !proxy_model_ip(service, "ips", scope->family))
                continue;
            const struct port p = port_of(scope, m, name, port);
            add_flows(all, &p);
        }
    }
    return all;
}
