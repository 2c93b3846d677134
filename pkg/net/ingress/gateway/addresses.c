/* See addresses.h. */
#include "ingress/gateway/addresses.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json_texts.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"

#define FIRST_VERSION "0.9.0"

bool gateway_sockets_have(const char *sockets, int socket)
{
    for (const char *at = sockets; at; at = strchr(at, ',')) {
        at += *at == ',';
        if (strtol(at, NULL, 10) == socket)
            return true;
    }
    return false;
}

/* A node that has gone back to an earlier release keeps its annotation. */
static bool knows_gateways(const json_t *node)
{
    return node_is_allowed(node, AGENT_ALLOW_INGRESS) &&
           strverscmp(node_katena_version(node), FIRST_VERSION) >= 0;
}

json_t *gateway_nodes(const struct ingress_world *world, int socket)
{
    json_t *nodes = json_array();
    size_t count;
    mem_auto const char **names = json_sorted_keys(world->objects[INGRESS_NODES], &count);
    for (size_t i = 0; i < count; i++) {
        json_t *node = json_object_get(world->objects[INGRESS_NODES], names[i]);
        const char *sockets = kube_annotation(node, NETWORK_GATEWAY_PORTS);
        if (sockets && (!socket || gateway_sockets_have(sockets, socket)) && knows_gateways(node) &&
            !strcmp(kube_condition_status(node, "Ready"), "True"))
            json_array_append(nodes, node);
    }
    return nodes;
}

const json_t *gateway_first_server(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!node_is_agent(json_array_get(nodes, i)))
            return json_array_get(nodes, i);
    return NULL;
}

json_t *gateway_requested_addresses(const json_t *gateway)
{
    json_t *values = json_array(), *address;
    char text[IP_TEXT_MAX];
    struct ip ip;
    size_t i;
    json_array_foreach(json_at(gateway, "spec", "addresses"), i, address)
    {
        if (ip_parse(&ip, json_str(address, "value")) && !json_has_text(values, ip_print(text, &ip)))
            json_array_append_new(values, json_string(text));
    }
    return values;
}

static bool is_of_nodes(const struct ingress_world *world, const char *address)
{
    const char *name;
    const json_t *node, *entry;
    size_t i;
    json_object_foreach(world->objects[INGRESS_NODES], name, node)
    {
        json_array_foreach(node_is_agent(node) ? NULL : json_at(node, "status", "addresses"), i, entry)
        {
            if (!strcmp(json_str_or_empty(entry, "address"), address))
                return true;
        }
    }
    return json_has_text(world->virtual_ips, address);
}

bool gateway_has_own_address(const struct ingress_world *world, const json_t *gateway)
{
    json_auto_t *requested = gateway_requested_addresses(gateway);
    struct address_pools pools;
    address_pools_read(&pools, json_object_get(world->objects[INGRESS_POOLS],
                                               CLUSTER_ADDRESSES_NAMESPACE "/" CLUSTER_ADDRESSES_NAME));
    for (size_t i = 0; i < json_array_size(requested); i++)
        if (is_of_nodes(world, json_or_empty_(json_array_get(requested, i))))
            return false;
    return pools.count;
}

/* In the form of a load balancer's status. */
static json_t *shared_addresses(const struct ingress_world *world, const struct gateway *gateway)
{
    for (size_t i = 0; i < gateway->listener_count; i++) {
        const int socket = gateway->listeners[i].socket;
        json_auto_t *nodes = socket ? gateway_nodes(world, socket) : NULL;
        if (json_array_size(nodes))
            return ingress_addresses_of(world, nodes, gateway_first_server(nodes));
    }
    return NULL;
}

json_t *gateway_addresses(const struct ingress_world *world, const struct gateway *gateway)
{
    json_auto_t *requested = gateway_requested_addresses(gateway->object), *given = json_array();
    json_auto_t *entries = gateway->own_address
                               ? json_incref(json_at(gateway->service, "status", "loadBalancer", "ingress"))
                               : shared_addresses(world, gateway);
    json_t *entry;
    size_t i;
    json_array_foreach(entries, i, entry) json_array_append(given, json_at(entry, "ip"));
    if (!json_array_size(requested) || !json_array_size(given))
        return json_incref(given);
    json_t *granted = json_array();
    json_array_foreach(requested, i, entry)
    {
        if (gateway->own_address ? json_has_text(given, json_or_empty_(entry))
                                 : is_of_nodes(world, json_or_empty_(entry)))
            json_array_append(granted, entry);
    }
    return granted;
}
