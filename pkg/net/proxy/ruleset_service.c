/*
 * The rules of one Service; see ruleset.h. Each of its ports has some of these chains:
 *
 *     svc-HASH      marks what must come back through this host, and picks an endpoint
 *     own-HASH      the same with the endpoints of this node (internalTrafficPolicy: Local)
 *     ext-HASH      sends external traffic to this node's endpoints (externalTrafficPolicy: Local)
 *     lb-HASH       admits only the load balancer's allowed clients
 *     port-HASH     preserves the source IP of the node port's clients (ruleset_return.c)
 *     ip-HASH       the same for the clients of external IPs
 *     sticky-HASH   session affinity: an endpoint's chain, and the set in which the kernel keeps its clients
 *     api-HASH      detects that this node's API does not listen; also the set in which the kernel notes that
 */
#include "proxy/ruleset.h"

#include "base/mem.h"
#include "codec/json.h"
#include "proxy/service_conflicts.h"

#include <string.h>

#define API_DOWN_S 60 /* after that long, one connection tries this node's API again, and waits a second */

/* The port that is worked on. */
struct port {
    const struct ruleset_scope *scope;
    const struct proxy_model *model;
    const json_t *service, *slices, *node, *conflicts;
    const char *service_name, *name, *protocol;
    int number, node_port;
    bool withheld;
    bool api; /* it is the Service `kubernetes` */
};

static struct port port_of(const struct ruleset_scope *scope, const struct proxy_model *m,
                           const char *service, const json_t *port)
{
    return (struct port){.scope = scope,
                         .model = m,
                         .conflicts = json_object_get(m->conflicts, service),
                         .service = json_object_get(m->services, service),
                         .slices = json_object_get(m->slices, service),
                         .node = json_object_get(m->nodes, scope->options->node_name),
                         .service_name = service,
                         .name = json_str_or_empty(port, "name"),
                         .protocol = json_str_or_empty(port, "protocol"),
                         .number = (int)json_int_or(0, port, "port"),
                         .node_port = (int)json_int_or(0, port, "nodePort"),
                         .withheld = json_bool_at(port, "withheld"),
                         .api = !strcmp(service, PROXY_MODEL_API)};
}

/* ---- which endpoints ---- */

/* The number behind the port in a slice; 0: none. */
static int slice_port(const struct port *p, const json_t *slice)
{
    return (int)json_integer_value(json_array_get(proxy_model_numbers(slice, p->protocol, p->name), 0));
}

/* The endpoints of the API name no node. */
static bool is_own_api(const struct port *p, const json_t *endpoint, int number)
{
    const struct ruleset_options *o = p->scope->options;
    const char *own = o->api_address ?: proxy_model_ip(p->node, "inner", p->scope->family);
    return own && !strcmp(own, json_str_or_empty(endpoint, "ip")) && (!o->api_port || o->api_port == number);
}

static bool is_here(const struct port *p, const json_t *endpoint)
{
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
                (here && !(p->api ? is_own_api(p, endpoint, number) : is_here(p, endpoint))))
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

/* The APIs of other nodes, without those behind the tunnel: their addresses may be out of reach. */
static json_t *other_apis(const struct port *p)
{
    json_auto_t *own = targets_that_are(p, "ready", true), *far = json_object();
    json_t *others = targets_of(p, false), *item;
    const char *key;
    void *next;
    json_object_foreach(p->model->far, key, item)
    {
        const char *ip = proxy_model_ip(json_at(p->model->nodes, key), "inner", p->scope->family);
        json_object_set(far, ip ?: "", item);
    }
    json_object_foreach_safe(others, next, key, item)
    {
        if (json_at(own, key) || json_bool_at(far, json_str_or_empty(item, "ip")))
            json_object_del(others, key);
    }
    return others;
}

/* This node's while it is ready. */
static json_t *api_targets(const struct port *p)
{
    json_auto_t *own = targets_that_are(p, "ready", true), *others = other_apis(p);
    if (json_object_size(others) && (p->model->api_unready || !json_object_size(own)))
        return json_incref(others);
    return json_object_size(own) ? json_incref(own) : targets_of(p, false);
}

/* Of this node, or of its zone, where the service prefers them and there are some; else of the cluster. */
static json_t *closest_targets(const struct port *p)
{
    json_auto_t *near = json_bool_at(p->service, "near") ? targets_that_are(p, "ready", true) : NULL;
    json_auto_t *all = targets_of(p, false);
    json_auto_t *close = targets_in_zone(p, all);
    return json_incref(json_object_size(near) ? near : json_object_size(close) ? close : all);
}

static bool has_ready_endpoint(const struct port *p)
{
    json_t *slice, *endpoint;
    const char *key;
    size_t i;
    json_object_foreach((json_t *)p->slices, key, slice)
    {
        json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
        {
            if (json_bool_at(endpoint, "ready") &&
                ip_family_of(json_str_or_empty(endpoint, "ip")) == p->scope->family)
                return true;
        }
    }
    return false;
}

/* Whether new connections wait in the queue. They do not go to pods that are terminating. */
static bool is_held(const struct port *p)
{
    return json_bool_at(p->service, "onDemand") &&
           (json_at(p->model->gated, p->service_name) || !has_ready_endpoint(p));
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
    buf_auto struct buf choices = BUF_INIT, rules = BUF_INIT; /* table_rule would copy the chain for each */
    int timeout_s = (int)json_int_or(0, p->service, "affinity");
    for (size_t i = 0; i < count; i++) {
        char name[TABLE_NAME_MAX];
        table_name(name, "sticky", "%s:%s/%s %s %d", p->service_name, p->name, p->protocol, targets[i],
                   timeout_s);
        table_set(t, name, "%s; flags dynamic,timeout; timeout %ds", p->scope->type, timeout_s);
        table_chain(t, name, NULL);
        table_rule(t, name, "update @%s { %s saddr }", name, p->scope->ip);
        add_dnat(t, name, p, targets[i]);
        buf_printf(&rules, "%s saddr @%s goto %s\n", p->scope->ip, name, name);
        buf_printf(&choices, "%s %zu : goto %s", i ? "," : "", i, name);
    }
    table_rule(t, chain, "%snumgen random mod %zu vmap {%s }", buf_str(&rules), count, buf_str(&choices));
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

/* The rules outlast this process, so the kernel has to notice that its API is gone: by the reset that answers
 * a SYN. It drops that reset, and notes it in a set. The client repeats its SYN, which then goes to another
 * node. The next process begins with an empty set (table_found). */
static void add_api_failover(json_t *t, const char *chain, const struct port *p)
{
    json_auto_t *own = targets_that_are(p, "ready", true), *others = other_apis(p);
    const char *ip = p->scope->ip, *target = json_object_iter_key(json_object_iter(own));
    char noticed[TABLE_NAME_MAX], elsewhere[TABLE_NAME_MAX];
    if (!target || p->model->api_unready || json_object_size(others) == 0)
        return;
    name_chain(noticed, "api", p);
    name_chain(elsewhere, "others", p);
    table_set(t, noticed, "inet_proto; flags timeout; timeout %ds", API_DOWN_S);
    table_chain(t, noticed, "filter hook output priority 0");
    table_rule(t, noticed,
               "tcp flags == rst | ack tcp sequence 0 %s saddr . tcp sport { %s } ct original %s daddr %s "
               "update @%s { meta l4proto } drop",
               ip, target, ip, proxy_model_ip(p->service, "ips", p->scope->family), noticed);
    add_choice(t, elsewhere, p, others);
    table_rule(t, chain, "meta l4proto @%s goto %s", noticed, elsewhere);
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
    if (p->api)
        add_api_failover(t, chain, p);
    add_choice(t, chain, p, targets);
}

/* In the place of the choice of an endpoint, so a released packet passes all the usual rules. */
static void add_holding_chain(json_t *t, char chain[TABLE_NAME_MAX], const struct port *p)
{
    name_chain(chain, "svc", p);
    table_rule(t, chain, "jump " RULESET_HOLD);
    table_rule(t, chain, "drop");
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

static bool is_closed(const struct port *p, const char *address, int number)
{
    return service_conflicts_at(p->conflicts, address, p->protocol, number);
}

/* Whether an item of a Service's addresses is one that this table leads to it. */
static bool is_served(const struct port *p, const json_t *ip)
{
    const char *address = json_string_value(ip);
    return address && ip_family_of(address) == p->scope->family && !is_closed(p, address, p->number);
}

static bool has_node_port(const struct port *p)
{
    return p->node_port && !is_closed(p, SERVICE_CONFLICTS_HOST, p->node_port);
}

/* A node that is a balancer is so at all its addresses: the one in the status may be that of a router in
 * front of it. */
static bool balances(const struct port *p)
{
    return !p->withheld && !is_closed(p, SERVICE_CONFLICTS_HOST, p->number) &&
           proxy_model_balances(p->service, p->node, p->scope->family);
}

/* The addresses in a member of the service lead to a chain; "": they are refused. */
static void add_addresses(json_t *t, const char *map, const struct port *p, const char *member,
                          const char *chain)
{
    size_t i;
    json_t *ip;
    json_array_foreach(json_object_get(p->service, member), i, ip)
    {
        if (is_served(p, ip))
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
    if (is_closed(p, SERVICE_CONFLICTS_LOOPBACK, p->node_port))
        table_element(t, "loopback_taken", NULL, "%s . %d", p->protocol, p->node_port);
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
    json_auto_t *closest = p->api ? api_targets(p) : closest_targets(p), *own = targets_of(p, true);
    char anywhere[TABLE_NAME_MAX] = "", inner[TABLE_NAME_MAX], outer[TABLE_NAME_MAX],
         balancer[TABLE_NAME_MAX] = "";
    if (is_held(p))
        add_holding_chain(t, anywhere, p);
    else
        add_inner_chain(t, anywhere, "svc", p, closest);
    memcpy(inner, anywhere, sizeof(inner));
    memcpy(outer, anywhere, sizeof(outer));
    if (json_bool_at(p->service, "localIn"))
        add_inner_chain(t, inner, "own", p, own);
    if (*anywhere && json_bool_at(p->service, "localOut"))
        add_outer_chain(t, outer, p, anywhere, own);
    add_addresses(t, "service_ips", p, "ips", inner);
    add_external_ips(t, p, outer);
    if (has_node_port(p))
        add_node_port(t, p, outer);
    if (p->withheld || !json_at(p->service, "balancer"))
        return;
    if (*outer)
        add_balancer_chain(t, balancer, p, outer);
    add_addresses(t, "outer_ips", p, "balancer", balancer);
    if (*outer && balances(p))
        table_element(t, "balancer_ports", balancer, "%s . %d", p->protocol, p->number);
}

/* Not one that is closed as a whole, such as a node's: that would shut the node off. */
static void add_pool_addresses(json_t *t, const struct ruleset_scope *scope, const json_t *service,
                               const json_t *conflicts)
{
    json_t *ip;
    size_t i;
    json_array_foreach(json_bool_at(service, "pooled") ? json_at(service, "balancer") : NULL, i, ip)
    {
        if (ip_family_of(json_or_empty_(ip)) == scope->family &&
            !json_at(conflicts, "closed", json_or_empty_(ip)))
            table_element(t, "pool_ips", NULL, "%s", json_or_empty_(ip));
    }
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
    if (json_bool_at(service, "onDemand"))
        table_chain(table, RULESET_HOLD, NULL);
    add_pool_addresses(table, scope, service, json_at(m->conflicts, name));
    return table;
}

/* ---- flows ---- */

static void add_destination(json_t *all, const char *ip, int port, json_t *name)
{
    mem_auto char *destination = mem_printf("%s . %d", ip, port);
    json_t *destinations = json_at(all, "destinations");
    if (!json_object_get(destinations, destination))
        json_object_set(destinations, destination, name);
}

static void add_destinations(json_t *all, const struct port *p)
{
    static const char *const members[] = {"ips", "outer", "balancer"};
    json_auto_t *targets = targets_of(p, false), *name = json_sprintf("%s:%s", p->service_name, p->name);
    json_t *endpoints = json_object_ensure(json_at(all, "endpoints"), json_or_empty_(name)), *item;
    bool own_dns = p->scope->dns && p->number == 53 && json_object_size(targets) == 0;
    const char *target;
    size_t i;
    json_object_foreach(targets, target, item) json_object_set_new(endpoints, target, json_true());
    for (size_t k = 0; k < sizeof(members) / sizeof(*members); k++) {
        json_array_foreach(json_object_get(p->service, members[k]), i, item)
        {
            if (is_served(p, item) && !(own_dns && !strcmp(json_or_empty_(item), p->scope->dns)))
                add_destination(all, json_or_empty_(item), p->number, name);
        }
    }
    if (has_node_port(p))
        add_destination(all, "", p->node_port, name);
    if (balances(p))
        add_destination(all, "", p->number, name);
}

json_t *ruleset_destinations(const struct ruleset_scope *scope, const struct proxy_model *m,
                             const char *protocol)
{
    json_t *all = json_pack("{s{} s{}}", "destinations", "endpoints"), *service, *port;
    const char *name;
    size_t i;
    json_object_foreach(m->services, name, service)
    {
        json_array_foreach(json_object_get(service, "ports"), i, port)
        {
            if (strcmp(json_str_or_empty(port, "protocol"), protocol) != 0 ||
                !proxy_model_ip(service, "ips", scope->family))
                continue;
            const struct port p = port_of(scope, m, name, port);
            add_destinations(all, &p);
        }
    }
    return all;
}

static void add_on_demand_port(json_t *routes, const struct port *p)
{
    json_auto_t *found = json_pack("{s{} s{}}", "destinations", "endpoints");
    const char *destination;
    json_t *name;
    add_destinations(found, p);
    json_object_foreach(json_at(found, "destinations"), destination, name)
    {
        mem_auto char *key = mem_printf("%s %s", p->protocol, destination);
        json_object_set_new(routes, key,
                            json_pack("{ss sb sO}", "service", p->service_name, "held", is_held(p),
                                      "endpoints", json_at(found, "endpoints", json_string_value(name))));
    }
}

void ruleset_on_demand(json_t *all, const struct ruleset_scope *scope, const struct proxy_model *m)
{
    json_t *service, *port;
    const char *name;
    size_t i;
    json_object_foreach(m->services, name, service)
    {
        if (!json_bool_at(service, "onDemand") || !proxy_model_ip(service, "ips", scope->family))
            continue;
        json_t *state = json_object_ensure(json_object_ensure(all, "services"), name);
        json_object_set_new(state, "gated", json_boolean(json_at(m->gated, name)));
        json_array_foreach(json_object_get(service, "ports"), i, port)
        {
            const struct port p = port_of(scope, m, name, port);
            add_on_demand_port(json_object_ensure(all, ip_family_name(scope->family)), &p);
            if (has_ready_endpoint(&p))
                json_object_set_new(state, "ready", json_true());
        }
    }
}
