/* See service_lb_plan.h. */
#include "controller/network/service_lb_plan.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "base/ports.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "controller/network/service_pool_plan.h"
#include "helpers/address_pool.h"
#include "helpers/network.h"

#include <stdio.h>
#include <string.h>

/* A label of nodes, as k3s has it. */
#define LABEL_ENABLED "svccontroller.k3s.cattle.io/enablelb"

/* Of a Service's ports times its nodes. */
#define NODE_PORTS_MAX 50000  /* no service proxy has room for more (proxy/service_quota.h) */
#define LISTED_PORTS_MAX 1000 /* beyond it only the first entry of the status lists the ports */

struct plan {
    const struct service_lb_view *view;
    json_t *taken;   /* node to {port: by whom}, of the nodes that can be balancers */
    json_t *ingress; /* node to {port: by whom}, of those that its ingress has */
    bool only_named; /* some nodes say that they are, so the others are not */
};

static bool is_balanced(const json_t *service)
{
    return !strcmp(json_str_or_empty(service, "spec", "type"), "LoadBalancer");
}

static bool has_own_condition(const json_t *service)
{
    return kube_condition(service, NETWORK_BALANCED) || kube_condition(service, ADDRESS_POOL_CONDITION);
}

bool service_lb_concerns(const json_t *service)
{
    return is_balanced(service) || has_own_condition(service);
}

bool service_lb_needs_slices(const json_t *service)
{
    return !strcmp(json_str_or_empty(service, "spec", "externalTrafficPolicy"), "Local");
}

static const json_t *ingresses_of(const json_t *service)
{
    return json_at(service, "status", "loadBalancer", "ingress");
}

/* ---- ports ---- */

char *service_lb_port_key(char out[SERVICE_LB_PORT_KEY_MAX], const json_t *port, const char *member)
{
    const char *protocol = json_str_or_empty(port, "protocol");
    snprintf(out, SERVICE_LB_PORT_KEY_MAX, "%d/%.8s", (int)json_int_or(0, port, member),
             *protocol ? protocol : "TCP");
    return out;
}

json_t *service_lb_host_ports(const json_t *pod)
{
    json_auto_t *ports = network_pod_ports(pod);
    json_t *taken = NULL, *port;
    const char *node = json_str(pod, "spec", "nodeName");
    char key[SERVICE_LB_PORT_KEY_MAX];
    size_t i;
    json_array_foreach(ports, i, port)
    {
        if (!json_int_or(0, port, "hostPort") || !node || kube_pod_terminal(pod))
            continue;
        if (!taken)
            taken = json_pack("{ss s{}}", "node", node, "ports");
        json_object_set_new(json_at(taken, "ports"), service_lb_port_key(key, port, "hostPort"),
                            json_sprintf("the pod %s/%s", kube_namespace(pod), kube_name(pod)));
    }
    return taken;
}

static json_t *ports_of_node(const json_t *node)
{
    json_auto_t *ports = network_node_ports(node);
    json_t *taken = json_object(), *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        mem_auto char *key = mem_printf("%d/%s", (int)json_int_or(0, port, "port"),
                                        strcmp(json_str(port, "protocol"), "udp") ? "TCP" : "UDP");
        json_object_set_new(taken, key, json_sprintf("katena itself (%s)", json_str(port, "use")));
    }
    return taken;
}

static json_t *ports_of_ingress(const json_t *node)
{
    json_auto_t *ports = network_split(kube_annotation(node, NETWORK_INGRESS_PORTS));
    json_t *taken = json_object(), *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        mem_auto char *key = mem_printf("%s/TCP", json_or_empty_(port));
        json_object_set_new(taken, key, json_string("katena itself (ingress)"));
    }
    return taken;
}

/* Unlike the ingress' own ports, the node ports of Gateways never yield: the other namespace would get their
 * traffic. */
static void add_ports_of_gateways(json_t *taken, const json_t *node)
{
    json_auto_t *ports = network_split(kube_annotation(node, NETWORK_GATEWAY_PORTS));
    json_t *port;
    size_t i;
    json_array_foreach(taken ? ports : NULL, i, port)
    {
        mem_auto char *key = mem_printf("%s/TCP", json_or_empty_(port));
        if (strcmp(key, "80/TCP") != 0 && strcmp(key, "443/TCP") != 0)
            json_object_set_new(taken, key, json_string("katena itself (a Gateway)"));
    }
}

static void gather_nodes(struct plan *plan)
{
    const char *key;
    json_t *node, *pod;
    size_t i;
    json_array_foreach(plan->view->nodes, i, node)
    {
        const char *own = kube_annotation(node, NETWORK_BALANCER), *enabled = kube_label(node, LABEL_ENABLED);
        if (own &&
            (node_is_allowed(node, AGENT_ALLOW_LOAD_BALANCER) || node_is_allowed(node, AGENT_ALLOW_INGRESS)))
            json_object_set_new(plan->taken, kube_name(node), ports_of_node(node));
        add_ports_of_gateways(json_at(plan->taken, kube_name(node)), node);
        json_object_set_new(plan->ingress, kube_name(node), ports_of_ingress(node));
        plan->only_named |= enabled && !strcmp(enabled, "true");
    }
    json_object_foreach(plan->view->host_ports, key, pod) json_object_update_missing(
        json_at(plan->taken, json_str_or_empty(pod, "node")), json_at(pod, "ports"));
}

/* False: one is somebody else's; why says whose, unless it says something already. The ingress yields
 * only to a Service that holds its ports on this very node. */
static bool take_ports(const struct plan *plan, const json_t *service, const char *node, bool holds,
                       struct buf *why)
{
    json_t *taken = json_at(plan->taken, node), *port;
    const json_t *ingress = holds ? NULL : json_at(plan->ingress, node);
    char key[SERVICE_LB_PORT_KEY_MAX];
    size_t i;
    json_array_foreach(json_at(service, "spec", "ports"), i, port)
    {
        const char *holder = json_str(taken, service_lb_port_key(key, port, "port"));
        const char *use = ports_always_reserved(strchr(key, '/') + 1, (int)json_int_or(0, port, "port"));
        mem_auto char *reserved = use ? mem_printf("katena itself (%s)", use) : NULL;
        holder = holder ?: reserved ?: json_str(ingress, key);
        if (holder && !why->len)
            buf_printf(why, "port %s of node %s is taken by %s", key, node, holder);
        if (holder)
            return false;
    }
    json_auto_t *self = json_sprintf("the Service %s/%s", kube_namespace(service), kube_name(service));
    json_array_foreach(json_at(service, "spec", "ports"), i, port)
        json_object_set(taken, service_lb_port_key(key, port, "port"), self);
    return true;
}

json_t *service_lb_status_ports(const json_t *service)
{
    json_t *ports = json_array(), *port;
    size_t i;
    json_array_foreach(json_at(service, "spec", "ports"), i, port) json_array_append_new(
        ports, json_pack("{sO* sO*}", "port", json_at(port, "port"), "protocol", json_at(port, "protocol")));
    return ports;
}

static bool has_its_ports(const json_t *service)
{
    json_auto_t *ports = service_lb_status_ports(service);
    return kube_equal(json_at(json_array_get(ingresses_of(service), 0), "ports"), ports);
}

static bool exceeds(const json_t *service, const json_t *nodes, size_t max)
{
    return json_array_size(json_at(service, "spec", "ports")) * json_array_size(nodes) > max;
}

/* ---- nodes ---- */

static const char *address_of(const json_t *node, enum ip_family family)
{
    const char *outer = network_node_ip(node, "ExternalIP", family);
    const char *ip = outer ? outer : network_node_ip(node, "InternalIP", family);
    return ip_is_loopback(ip) ? NULL : ip;
}

/* In whichever spelling. */
static bool has_address(const json_t *node, const char *text)
{
    struct ip wanted, own;
    return ip_parse_lenient(&wanted, text) && ip_parse(&own, address_of(node, wanted.family)) &&
           !memcmp(&wanted, &own, sizeof(own));
}

static bool is_listed(const json_t *node, const json_t *service)
{
    json_t *entry;
    size_t i;
    json_array_foreach(ingresses_of(service), i, entry)
    {
        if (has_address(node, json_str_or_empty(entry, "ip")))
            return true;
    }
    return false;
}

static bool is_for(const struct plan *plan, const json_t *node, const json_t *service)
{
    const char *enabled = kube_label(node, LABEL_ENABLED), *pool = kube_label(service, NETWORK_NODE_POOL);
    const char *wanted = json_str_or_empty(service, "spec", "loadBalancerIP");
    return json_at(plan->taken, kube_name(node)) && !strcmp(kube_condition_status(node, "Ready"), "True") &&
           !kube_label(node, NETWORK_EXCLUDE_BALANCERS) &&
           (enabled ? !strcmp(enabled, "true") : !plan->only_named) &&
           (!pool || !strcmp(pool, json_str_or_empty(node, "metadata", "labels", NETWORK_NODE_POOL))) &&
           (!*wanted || has_address(node, wanted));
}

/* A new array. */
static json_t *nodes_for(const struct plan *plan, const json_t *service)
{
    json_t *nodes = json_array(), *node;
    size_t i;
    json_array_foreach(plan->view->nodes, i, node)
    {
        if (is_for(plan, node, service))
            json_array_append(nodes, node);
    }
    return nodes;
}

/* The names of the nodes on which an endpoint serves, as members. */
static json_t *nodes_with_endpoints(const json_t *slices, const json_t *service)
{
    json_t *nodes = json_object(), *slice, *endpoint;
    size_t i, k;
    json_array_foreach(slices, i, slice)
    {
        const char *name = kube_label(slice, "kubernetes.io/service-name");
        if (!name || strcmp(name, kube_name(service)) != 0 ||
            strcmp(kube_namespace(slice), kube_namespace(service)) != 0)
            continue;
        json_array_foreach(json_at(slice, "endpoints"), k, endpoint)
        {
            if (network_endpoint_serves(endpoint))
                json_object_set_new(nodes, json_str_or_empty(endpoint, "nodeName"), json_true());
        }
    }
    return nodes;
}

/* ---- Services ---- */

/* Nodes of one host, or behind one router, have the same address. */
static json_t *ingresses_at(const json_t *nodes, const json_t *service)
{
    enum ip_family families[IP_FAMILIES];
    json_auto_t *seen = json_object();
    json_t *ingresses = json_array(), *node;
    size_t count = network_service_families(families, service), i;
    for (size_t k = 0; k < count; k++) {
        json_array_foreach(nodes, i, node)
        {
            const char *ip = address_of(node, families[k]);
            if (!ip || json_object_get(seen, ip))
                continue;
            json_object_set_new(seen, ip, json_true());
            bool brief = json_array_size(ingresses) && exceeds(service, nodes, LISTED_PORTS_MAX);
            json_array_append_new(ingresses, json_pack("{ss ss so*}", "ip", ip, "ipMode", "VIP", "ports",
                                                       brief ? NULL : service_lb_status_ports(service)));
        }
    }
    return ingresses;
}

static struct condition outcome(bool served, bool waits, const struct buf *clash)
{
    if (clash->len)
        return (struct condition){NETWORK_BALANCED, served, "PortTaken", buf_str(clash)};
    if (served)
        return (struct condition){NETWORK_BALANCED, true, SERVICE_LB_SERVED,
                                  "the nodes accept its traffic at their own addresses"};
    if (waits)
        return (struct condition){NETWORK_BALANCED, false, "NoEndpoints",
                                  "its externalTrafficPolicy is Local, and no node has a local endpoint"};
    return (struct condition){NETWORK_BALANCED, false, "NoNodes",
                              "no ready node has an address for it: check spec.loadBalancerIP, and the "
                              "labels of the Service and the nodes"};
}

static const struct condition too_large = {NETWORK_BALANCED, false, "TooManyRules",
                                           "its number of ports times its number of nodes exceeds a node's "
                                           "rule limit: give it fewer ports, or a node pool"};

static void place(const struct plan *plan, json_t *service)
{
    json_auto_t *serving =
        service_lb_needs_slices(service) ? nodes_with_endpoints(plan->view->slices, service) : NULL;
    json_auto_t *candidates = nodes_for(plan, service), *nodes = json_array();
    struct buf clash buf_auto = BUF_INIT;
    bool waits = false, holder = has_its_ports(service), fits = !exceeds(service, candidates, NODE_PORTS_MAX);
    json_t *node;
    size_t i;
    json_array_foreach(candidates, i, node)
    {
        if (!fits || !take_ports(plan, service, kube_name(node), holder && is_listed(node, service), &clash))
            continue;
        if (serving && !json_at(serving, kube_name(node)))
            waits = true;
        else
            json_array_append(nodes, node);
    }
    json_t *ingresses = ingresses_at(nodes, service);
    const struct condition condition =
        fits ? outcome(json_array_size(ingresses) > 0, waits, &clash) : too_large;
    condition_set(service, &condition, plan->view->now_us);
    json_object_set_new(json_at(service, "status"), "loadBalancer", json_pack("{so}", "ingress", ingresses));
}

/* Addresses that another balancer has written stay, since two must not fight: ours come with ports, beside
 * the condition. */
static bool has_other_balancer(const json_t *service)
{
    const json_t *first = json_array_get(ingresses_of(service), 0);
    return first && !(has_own_condition(service) && json_at(first, "ports"));
}

bool service_lb_is_foreign(const json_t *service)
{
    return json_at(service, "spec", "loadBalancerClass") || has_other_balancer(service);
}

static bool is_ours(const json_t *service)
{
    return is_balanced(service) && !service_lb_is_foreign(service);
}

/* After the pools have taken theirs. */
static void plan_service(const struct plan *plan, json_t *service)
{
    bool other = has_other_balancer(service), ours = is_ours(service);
    if (ours && kube_condition(service, ADDRESS_POOL_CONDITION))
        return;
    if (ours && json_object_size(plan->taken)) {
        place(plan, service);
        return;
    }
    condition_remove(service, NETWORK_BALANCED);
    condition_remove(service, ADDRESS_POOL_CONDITION);
    if (!other || !is_balanced(service))
        json_object_del(json_at(service, "status", "loadBalancer"), "ingress");
}

json_t *service_lb_plan(const struct service_lb_view *view)
{
    json_auto_t *taken = json_object(), *ingress = json_object(), *by_rank = json_object();
    struct plan plan = {.view = view, .taken = taken, .ingress = ingress};
    json_t *changed = json_array(), *service;
    size_t i, count;
    gather_nodes(&plan);
    json_array_foreach(view->services, i, service)
    {
        mem_auto char *rank = mem_printf("%d %s %s/%s", !has_its_ports(service),
                                         json_str_or_empty(service, "metadata", "creationTimestamp"),
                                         kube_namespace(service), kube_name(service));
        json_object_set(by_rank, rank, service);
    }
    mem_auto const char **ranks = json_sorted_keys(by_rank, &count);
    json_auto_t *copies = json_array(), *ours = json_array();
    for (i = 0; i < count; i++) {
        json_array_append_new(copies, json_deep_copy(json_at(by_rank, ranks[i])));
        if (is_ours(json_array_get(copies, i)))
            json_array_append(ours, json_array_get(copies, i));
    }
    service_pool_plan(view, ours);
    for (i = 0; i < count; i++) {
        json_t *planned = json_array_get(copies, i);
        plan_service(&plan, planned);
        if (!kube_equal(json_at(planned, "status"), json_at(by_rank, ranks[i], "status")))
            json_array_append(changed, planned);
    }
    return changed;
}
