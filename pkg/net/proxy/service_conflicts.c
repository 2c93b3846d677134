/* See service_conflicts.h. Destinations are written in nftables syntax: "192.0.2.1 . tcp . 80". */
#include "proxy/service_conflicts.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "base/ports.h"
#include "codec/json.h"
#include "object/pod_ranges.h"

#include <stdio.h>
#include <string.h>

#define DESTINATION_MAX (IP_TEXT_MAX + 24)

/* Who has what. A claim is a destination with its holder as a text. */
struct claims {
    const struct proxy_model *model;
    const struct service_conflicts_host *host;
    struct pod_ranges pods;
    json_t *own;         /* claims that hold against all Services */
    json_t *shared;      /* and against external IPs */
    json_t *nodes;       /* their addresses, as members */
    json_t *cluster_ips; /* to the name of the Service */
    json_t *node_ports;  /* of service_conflicts_node_ports */
    json_t *pooled;      /* address from a pool to the names of its Services, as members */
};

static char *destination(char out[DESTINATION_MAX], const char *address, const char *protocol, int port)
{
    snprintf(out, DESTINATION_MAX, "%s . %s . %d", address, protocol, port);
    return out;
}

static const char *port_of(const char *destination)
{
    return strchr(destination, ' ') + strlen(" . ");
}

static int number_at(const json_t *fact, const char *member)
{
    return (int)json_int_or(0, fact, member);
}

bool service_conflicts_at(const json_t *conflicts, const char *address, const char *protocol, int port)
{
    char key[DESTINATION_MAX];
    const json_t *closed = json_at(conflicts, "closed");
    return closed && (json_at(closed, address) || json_at(closed, destination(key, address, protocol, port)));
}

json_t *service_conflicts_node_ports(const struct proxy_model *m)
{
    char key[DESTINATION_MAX];
    json_t *all = json_object(), *service, *port;
    const char *name;
    size_t i;
    json_object_foreach(m->services, name, service)
    {
        json_array_foreach(json_bool_at(service, "nodePorts") ? json_at(service, "ports") : NULL, i, port)
        {
            destination(key, "", json_str_or_empty(port, "protocol"), number_at(port, "nodePort"));
            if (number_at(port, "nodePort"))
                json_set_str(all, port_of(key), name);
        }
    }
    return all;
}

/* ---- who has what ---- */

static void claim(json_t *claims, const char *address, const char *protocol, int port, const char *use)
{
    char key[DESTINATION_MAX];
    if (port)
        json_object_set_new(claims, destination(key, address, protocol, port),
                            json_sprintf("katena itself (%s)", use));
}

/* ports: [{use, port, protocol}]; without a protocol, of TCP. */
static void claim_ports(json_t *claims, const char *address, const json_t *ports)
{
    json_t *port;
    size_t i;
    json_array_foreach(ports, i, port) claim(claims, address, json_str(port, "protocol") ?: "tcp",
                                             number_at(port, "port"), json_str_or_empty(port, "use"));
}

static void claim_rows(const struct claims *c, const char *address, const struct ports_node *node)
{
    struct port_use ports[PORTS_MAX];
    size_t count = ports_of(ports, node);
    for (size_t i = 0; i < count; i++)
        if (ports[i].flags & PORT_RESERVED)
            claim(c->own, address, ports[i].protocol, ports[i].first, ports[i].name);
}

/* A node that does not say which ports it has is taken to have those of this one. */
static void claim_for_node(const struct claims *c, const json_t *node)
{
    const struct proxy_options *o = c->host->options;
    json_t *item;
    size_t i;
    json_array_foreach(json_at(node, "addresses"), i, item)
    {
        const char *address = json_or_empty_(item);
        json_object_set_new(c->nodes, address, json_true());
        claim_ports(c->own, address, json_at(node, "ownPorts"));
        claim_ports(c->own, address, json_at(node, "ingressPorts"));
        if (!json_bool_at(node, "namesPorts"))
            claim_rows(c, address, &(struct ports_node){.api = o->api_port, .peers = o->peer_port});
    }
}

/* Another load balancer may put its address on an interface here: the ingress has no claim against that. */
static void claim_for_host(const struct claims *c, const char *address, json_t *of_ingress)
{
    const struct proxy_options *o = c->host->options;
    json_object_set_new(c->nodes, address, json_true());
    claim_rows(
        c, address,
        &(struct ports_node){
            .api = o->api_port, .peers = o->peer_port, .kubelet = o->kubelet_port, .dns = o->dns_port});
    claim_ports(c->own, address, json_at(c->model->nodes, o->node_name, "ownPorts"));
    claim_ports(of_ingress, address, json_at(c->model->nodes, o->node_name, "ingressPorts"));
}

/* Any node may come to hold it. */
static void claim_for_virtual_ip(const struct claims *c, const char *address)
{
    const char *name;
    json_t *node;
    claim_for_host(c, address, c->own);
    json_object_foreach(c->model->nodes, name, node)
        claim_ports(c->own, address, json_at(node, "ingressPorts"));
}

/* Nodes that run no pods have no Node: they are known as peers, and as endpoints of the API. */
static void claim_for_members(const struct claims *c)
{
    const char *key;
    json_t *slice, *item;
    size_t i;
    json_array_foreach(c->host->peers, i, item)
        claim(c->own, json_str_or_empty(item, "ip"), "tcp", number_at(item, "port"), "peers");
    json_object_foreach(json_at(c->model->slices, PROXY_MODEL_API), key, slice)
    {
        int port = (int)json_integer_value(json_array_get(proxy_model_numbers(slice, "tcp", "https"), 0));
        json_array_foreach(json_at(slice, "endpoints"), i, item)
            claim(c->own, json_str_or_empty(item, "ip"), "tcp", port, "api");
    }
}

static void claim_for_service(const struct claims *c, const char *name, const json_t *service)
{
    char key[DESTINATION_MAX];
    json_auto_t *holder = NULL;
    json_t *ip, *port;
    size_t i, k;
    json_array_foreach(json_at(service, "ips"), i, ip)
    {
        if (json_is_string(ip))
            json_set_str(c->cluster_ips, json_string_value(ip), name);
    }
    json_array_foreach(json_bool_at(service, "pooled") ? json_at(service, "balancer") : NULL, i, ip)
        json_object_set_new(json_object_ensure(c->pooled, json_or_empty_(ip)), name, json_true());
    if (number_at(service, "health"))
        json_set_str(c->node_ports, port_of(destination(key, "", "tcp", number_at(service, "health"))), name);
    json_array_foreach(json_bool_at(service, "onNodes") ? json_at(service, "ports") : NULL, i, port)
    {
        holder = holder ?: json_sprintf("the Service %s", name);
        json_array_foreach(json_bool_at(port, "withheld") ? NULL : json_at(service, "balancer"), k, ip)
        {
            destination(key, json_or_empty_(ip), json_str_or_empty(port, "protocol"),
                        number_at(port, "port"));
            json_object_set(c->shared, key, holder);
        }
    }
}

static void gather(struct claims *c)
{
    const char *name;
    json_t *item;
    size_t i;
    pod_ranges_parse(&c->pods, c->host->options->cluster_cidr);
    json_object_foreach(c->model->nodes, name, item) claim_for_node(c, item);
    claim_for_host(c, SERVICE_CONFLICTS_HOST, c->own);
    json_array_foreach(c->host->addresses, i, item) claim_for_host(c, json_or_empty_(item), c->shared);
    json_array_foreach(json_at(c->model->nodes, c->host->options->node_name, "addresses"), i, item)
        claim_for_host(c, json_or_empty_(item), c->own);
    json_array_foreach(c->model->virtual_ips, i, item) claim_for_virtual_ip(c, json_or_empty_(item));
    claim_for_members(c);
    json_object_foreach(c->model->services, name, item) claim_for_service(c, name, item);
}

/* ---- one Service ---- */

struct check {
    const struct claims *claims;
    const char *name;
    const json_t *service;
    json_t *found; /* its member of m->conflicts; NULL: nothing yet */
};

/* Takes the message over. The first one is kept. */
static void close_key(struct check *s, const char *key, const char *reason, json_t *message)
{
    if (!s->found)
        s->found = json_pack("{ss sO s{}}", "reason", reason, "message", message, "closed");
    json_object_set_new(json_at(s->found, "closed"), key, json_true());
    json_decref(message);
}

/* What an address is, if no Service may have it, as a new text; else NULL. */
static char *address_use(const struct check *s, const char *address)
{
    const struct claims *c = s->claims;
    const char *owner = json_str(c->cluster_ips, address), *dns = c->host->options->dns_address;
    const json_t *pool_users = json_at(c->pooled, address);
    struct ip ip;
    if (json_at(c->nodes, address) && !ip_is_loopback(address)) /* there it depends on the port */
        return json_at(pool_users, s->name) ? mem_strdup("the address of a node") : NULL;
    if (pool_users && !json_at(pool_users, s->name))
        return mem_strdup("another Service's address from the load balancer pool");
    if (!ip_parse(&ip, address) || ip_is_special(&ip))
        return mem_strdup("a loopback, link-local or unspecified address");
    if (pod_ranges_find(&c->pods, &ip))
        return mem_strdup("in the pod CIDR");
    if (owner)
        return strcmp(owner, s->name) ? mem_printf("the cluster IP of the Service %s", owner) : NULL;
    return dns && !strcmp(dns, address) ? mem_strdup("the address of the cluster's DNS") : NULL;
}

/* Who else has a destination, as a new text; NULL: nobody. */
static char *holder_of(const struct check *s, const char *address, const char *key, bool external)
{
    const struct claims *c = s->claims;
    const char *own = json_str(c->own, key);
    if (own || !external || !json_at(c->nodes, address))
        return mem_strdup(own);
    mem_auto char *self = mem_printf("the Service %s", s->name);
    const char *shared = json_str(c->shared, key), *other = json_str(c->node_ports, port_of(key));
    if (shared && strcmp(shared, self) != 0)
        return mem_strdup(shared);
    return other && strcmp(other, s->name) != 0 ? mem_printf("the Service %s", other) : NULL;
}

static void check_port(struct check *s, const char *address, const char *protocol, int port, bool external)
{
    char key[DESTINATION_MAX];
    const char *reserved = json_at(s->claims->nodes, address) ? ports_always_reserved(protocol, port) : NULL;
    destination(key, address, protocol, port);
    mem_auto char *holder =
        reserved ? mem_printf("katena itself (%s)", reserved) : holder_of(s, address, key, external);
    if (holder)
        close_key(s, key, "PortTaken",
                  json_sprintf("port %d/%s of %s is in use by %s, and is not routed to this Service", port,
                               protocol, *address ? address : "the node", holder));
}

static void check_addresses(struct check *s, const char *member, bool external)
{
    json_t *ip, *port;
    size_t i, k;
    json_array_foreach(json_at(s->service, member), i, ip)
    {
        const char *address = json_or_empty_(ip);
        mem_auto char *use = address_use(s, address);
        if (use)
            close_key(s, address, "AddressTaken",
                      json_sprintf("%s is %s, and is not routed to this Service", address, use));
        json_array_foreach(use ? NULL : json_at(s->service, "ports"), k, port)
        {
            if (external || !json_bool_at(port, "withheld"))
                check_port(s, address, json_str_or_empty(port, "protocol"), number_at(port, "port"),
                           external);
        }
    }
}

static void check_host_ports(struct check *s, const json_t *port)
{
    char key[DESTINATION_MAX];
    const char *protocol = json_str_or_empty(port, "protocol");
    int node_port = number_at(port, "nodePort");
    if (json_bool_at(s->service, "onNodes") && !json_bool_at(port, "withheld"))
        check_port(s, SERVICE_CONFLICTS_HOST, protocol, number_at(port, "port"), false);
    if (!node_port)
        return;
    check_port(s, SERVICE_CONFLICTS_HOST, protocol, node_port, false);
    destination(key, SERVICE_CONFLICTS_LOOPBACK, protocol, node_port);
    if (json_bool_at(s->claims->host->listeners, port_of(key)))
        close_key(s, key, "PortTaken",
                  json_sprintf("a process on the node listens on port %d/%s: at the node's loopback "
                               "addresses, that port is not routed to this Service",
                               node_port, protocol));
}

/* A new member of m->conflicts; NULL: there is none. */
static json_t *check_service(const struct claims *c, const char *name, const json_t *service)
{
    struct check s = {.claims = c, .name = name, .service = service};
    json_t *port;
    size_t i;
    check_addresses(&s, "outer", true);
    check_addresses(&s, "balancer", false);
    json_array_foreach(json_at(service, "ports"), i, port) check_host_ports(&s, port);
    return s.found;
}

/* ---- all ---- */

static bool is_exposed(const json_t *service)
{
    return json_is_array(json_at(service, "ports")) &&
           (json_at(service, "outer") || json_at(service, "balancer") || json_at(service, "nodePorts"));
}

static json_t *find_conflicts(const struct proxy_model *m, const struct service_conflicts_host *host)
{
    json_auto_t *own = json_object(), *shared = json_object(), *nodes = json_object(),
                *cluster_ips = json_object(), *node_ports = service_conflicts_node_ports(m),
                *pooled = json_object();
    struct claims c = {m, host, {.count = 0}, own, shared, nodes, cluster_ips, node_ports, pooled};
    json_t *all = json_object(), *service;
    const char *name;
    json_object_foreach(m->services, name, service)
    {
        if (!is_exposed(service))
            continue;
        if (json_object_size(nodes) == 0)
            gather(&c);
        json_t *found = check_service(&c, name, service);
        if (found)
            json_object_set_new(all, name, found);
    }
    return all;
}

static void mark_differing(struct proxy_model *m, json_t *these, const json_t *those)
{
    const char *name;
    json_t *conflicts;
    json_object_foreach(these, name, conflicts)
    {
        if (!json_equal(conflicts, json_object_get(those, name)))
            json_object_set_new(m->stale_services, name, json_true());
    }
}

void service_conflicts_follow(struct proxy_model *m, const struct service_conflicts_host *host)
{
    json_auto_t *before = m->conflicts;
    m->conflicts = find_conflicts(m, host);
    mark_differing(m, before, m->conflicts);
    mark_differing(m, m->conflicts, before);
}
