/* The nodes and addresses at which Ingresses are reachable; see plan.h. */
#include "ingress/plan.h"

#include "base/mem.h"
#include "base/ports.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "ingress/gateway/addresses.h"

#define YIELDS_MAX 15 /* namespaces; an agent's annotation may have 1,024 bytes */

/* Whether some item of a list has this member. */
static bool has(const json_t *list, const char *member, const char *value)
{
    size_t i;
    const json_t *item;
    json_array_foreach(list, i, item) if (!strcmp(json_str_or_empty(item, member), value)) return true;
    return false;
}

static void add_addresses(json_t *out, const json_t *node)
{
    const json_t *all = json_at(node, "status", "addresses"), *one;
    const char *type = has(all, "type", "ExternalIP") ? "ExternalIP" : "InternalIP";
    size_t i;
    json_array_foreach(all, i, one)
    {
        const char *address = json_str_or_empty(one, "address");
        if (!strcmp(json_str_or_empty(one, "type"), type) && !has(out, "ip", address))
            json_array_append_new(out, json_pack("{ss}", "ip", address));
    }
}

json_t *ingress_addresses_of(const struct ingress_world *world, const json_t *nodes, bool has_server)
{
    json_t *addresses = json_array(), *node;
    bool external = false;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        add_addresses(addresses, node);
        external |= has(json_at(node, "status", "addresses"), "type", "ExternalIP");
    }
    if (!has_server || external || !json_array_size(world->virtual_ips))
        return addresses;
    json_array_clear(addresses);
    for (i = 0; i < json_array_size(world->virtual_ips); i++)
        json_array_append_new(addresses, json_pack("{sO}", "ip", json_array_get(world->virtual_ips, i)));
    return addresses;
}

static bool serves(const json_t *node)
{
    return kube_annotation(node, NETWORK_INGRESS_PORTS) && node_is_allowed(node, AGENT_ALLOW_INGRESS) &&
           !strcmp(kube_condition_status(node, "Ready"), "True");
}

static bool serves_http(const json_t *node)
{
    const char *ports = kube_annotation(node, NETWORK_INGRESS_PORTS);
    return gateway_sockets_have(ports, INGRESS_HTTP_PORT) || gateway_sockets_have(ports, INGRESS_HTTPS_PORT);
}

json_t *ingress_addresses(const struct ingress_world *world, const char **first)
{
    json_auto_t *nodes = json_array();
    size_t count;
    mem_auto const char **names = json_sorted_keys(world->objects[INGRESS_NODES], &count);
    *first = NULL;
    for (size_t i = 0; i < count; i++) {
        json_t *node = json_object_get(world->objects[INGRESS_NODES], names[i]);
        if (!serves(node))
            continue;
        if (!*first && !node_is_agent(node))
            *first = names[i];
        if (serves_http(node))
            json_array_append(nodes, node);
    }
    return ingress_addresses_of(world, nodes, gateway_first_server(nodes));
}

bool ingress_is_served(const struct ingress_world *world)
{
    const char *name;
    const json_t *node;
    json_object_foreach(world->objects[INGRESS_NODES], name, node)
    {
        if (serves(node))
            return true;
    }
    return false;
}

static bool server_needs(const json_t *node, int port)
{
    json_auto_t *ports = network_node_ports(node);
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_int_or(0, json_array_get(ports, i), "port") == port)
            return true;
    return json_int_or(0, node, "status", "daemonEndpoints", "kubeletEndpoint", "Port") == port;
}

/* The default ports count even if no node has them now, because one that joins would. What an agent says of
 * itself does not bind other nodes. */
bool ingress_port_is_reserved(const struct ingress_world *world, int port)
{
    static const int defaults[] = {PORT_HTTP, PORT_HTTPS, PORT_API, PORT_PEERS, PORT_KUBELET};
    const char *name;
    const json_t *node;
    for (size_t i = 0; i < sizeof(defaults) / sizeof(*defaults); i++)
        if (port == defaults[i])
            return true;
    json_object_foreach(world->objects[INGRESS_NODES], name, node)
    {
        if (!node_is_agent(node) && server_needs(node, port))
            return true;
    }
    return ports_always_reserved("tcp", port) != NULL;
}

/* number 0: any. */
static bool has_port(const json_t *ports, const char *member, int number)
{
    size_t i;
    const json_t *port;
    json_array_foreach(ports, i, port)
    {
        const int64_t own = json_int_or(0, port, member);
        if (own && (own == number || !number) && !strcmp(json_str(port, "protocol") ?: "TCP", "TCP"))
            return true;
    }
    return false;
}

bool ingress_pod_takes(const json_t *pod, int port)
{
    json_auto_t *ports = network_pod_ports(pod);
    return has_port(ports, "hostPort", port) && !kube_pod_terminal(pod);
}

static bool is_admitted(const json_t *pod)
{
    return json_str(pod, "status", "startTime");
}

/* Where the nodes are its load balancer, a port that its owner adds to the spec is the Service's only once
 * the status grants it, in the first entry. */
static bool service_takes(const json_t *service, const json_t *node, int port)
{
    size_t i;
    const json_t *all = json_at(service, "status", "loadBalancer", "ingress"), *given;
    if (kube_condition(service, NETWORK_BALANCED) &&
        !has_port(json_at(json_array_get(all, 0), "ports"), "port", port))
        return false;
    json_array_foreach(all, i, given)
    {
        if (has(json_at(node, "status", "addresses"), "address", json_str_or_empty(given, "ip")))
            return has_port(json_at(service, "spec", "ports"), "port", port);
    }
    return false;
}

char *ingress_port_taker(const struct ingress_world *world, const char *node, int port)
{
    const char *key;
    const json_t *object;
    json_object_foreach(world->objects[INGRESS_SERVICES], key, object)
    {
        if (service_takes(object, json_object_get(world->objects[INGRESS_NODES], node), port))
            return mem_printf("Service %s", key);
    }
    json_auto_t *held = network_ingress_ports(json_object_get(world->objects[INGRESS_NODES], node));
    json_object_foreach(world->objects[INGRESS_PODS], key, object)
    {
        /* The kubelet is going to reject a new pod that the ingress blocks. */
        if (ingress_pod_takes(object, port) && (is_admitted(object) || !network_ingress_blocks(held, object)))
            return mem_printf("pod %s", key);
    }
    return NULL;
}

static bool has_ingress_port(const struct ingress_plan *plan, const json_t *pod)
{
    json_auto_t *ports = network_pod_ports(pod);
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const int port = (int)json_int_or(0, json_array_get(ports, i), "hostPort");
        if ((port == INGRESS_HTTP_PORT || port == INGRESS_HTTPS_PORT ||
             ingress_plan_is_entry_point(plan, port)) &&
            ingress_pod_takes(pod, port))
            return true;
    }
    return false;
}

char *ingress_yields_to(const struct ingress_world *world, const struct ingress_plan *plan,
                        const json_t *node)
{
    json_auto_t *names = network_split(kube_annotation(node, NETWORK_INGRESS_YIELDS));
    buf_auto struct buf list = BUF_INIT;
    const char *key;
    const json_t *pod;
    json_object_foreach(world->objects[INGRESS_PODS], key, pod)
    {
        if (is_admitted(pod) && has_ingress_port(plan, pod) && json_array_size(names) < YIELDS_MAX &&
            !json_has_text(names, kube_namespace(pod)))
            json_array_append_new(names, json_string(kube_namespace(pod)));
    }
    for (size_t i = 0; i < json_array_size(names); i++)
        buf_printf(&list, "%s%s", i ? "," : "", json_or_empty_(json_array_get(names, i)));
    return mem_strdup(buf_str(&list));
}

static bool is_external_ip_of(const json_t *service, const json_t *node)
{
    const json_t *address;
    size_t i;
    json_array_foreach(json_at(service, "spec", "externalIPs"), i, address)
    {
        if (has(json_at(node, "status", "addresses"), "address", json_or_empty_(address)))
            return true;
    }
    return false;
}

/* The Node tells which was first, also after a reboot: the service proxy keeps Services from its ports. */
char *ingress_entry_point_taker(const struct ingress_world *world, const char *name, int port)
{
    const json_t *node = json_object_get(world->objects[INGRESS_NODES], name), *service;
    const char *key;
    if (gateway_sockets_have(kube_annotation(node, NETWORK_INGRESS_PORTS), port))
        return NULL;
    json_object_foreach(world->objects[INGRESS_SERVICES], key, service)
    {
        const json_t *ports = json_at(service, "spec", "ports");
        if (has_port(ports, "nodePort", port) ||
            json_int_or(0, service, "spec", "healthCheckNodePort") == port ||
            (has_port(ports, "port", port) && is_external_ip_of(service, node)))
            return mem_printf("Service %s", key);
    }
    return NULL;
}
