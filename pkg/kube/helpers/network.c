/* See network.h. */
#include "helpers/network.h"

#include "base/ports.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "helpers/node_features.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct client_resource kube_networkpolicies = {"networking.k8s.io", "v1", "networkpolicies"},
                             kube_servicecidrs = {"networking.k8s.io", "v1", "servicecidrs"},
                             kube_ipaddresses = {"networking.k8s.io", "v1", "ipaddresses"};

static const char *if_of(const char *text, enum ip_family family)
{
    struct ip ip;
    return ip_parse(&ip, text) && ip.family == family ? text : NULL;
}

const char *network_pod_ip(const json_t *pod, enum ip_family family)
{
    const json_t *list = json_at(pod, "status", "podIPs");
    const char *found = if_of(json_str(pod, "status", "podIP"), family);
    for (size_t i = 0; !found && i < json_array_size(list); i++)
        found = if_of(json_str(json_array_get(list, i), "ip"), family);
    return found;
}

const char *network_service_ip(const json_t *service, enum ip_family family)
{
    const char *first = if_of(json_str(service, "spec", "clusterIP"), family);
    return first
               ? first
               : if_of(json_string_value(json_array_get(json_at(service, "spec", "clusterIPs"), 1)), family);
}

const char *network_node_ip(const json_t *node, const char *type, enum ip_family family)
{
    size_t i;
    json_t *address;
    json_array_foreach(json_at(node, "status", "addresses"), i, address)
    {
        if (!strcmp(json_str_or_empty(address, "type"), type) && if_of(json_str(address, "address"), family))
            return json_str(address, "address");
    }
    return NULL;
}

bool network_follows_service(const json_t *ip_address)
{
    return !strcmp(json_str_or_empty(ip_address, "metadata", "labels", NETWORK_MANAGED_BY),
                   NETWORK_ALLOCATOR);
}

bool network_range(struct ip *out, const json_t *service_cidr, enum ip_family family)
{
    size_t i;
    json_t *cidr;
    json_array_foreach(json_at(service_cidr, "spec", "cidrs"), i, cidr)
    {
        if (ip_parse_network(out, json_string_value(cidr)) && out->family == family)
            return true;
    }
    return false;
}

size_t network_service_families(enum ip_family out[IP_FAMILIES], const json_t *service)
{
    const json_t *families = json_at(service, "spec", "ipFamilies");
    bool six_first = !strcmp(json_or_empty_(json_array_get(families, 0)), "IPv6");
    out[0] = six_first ? IP_V6 : IP_V4;
    out[1] = six_first ? IP_V4 : IP_V6;
    return json_array_size(families) > 1 ? 2 : 1;
}

bool network_endpoint_serves(const json_t *endpoint)
{
    return !json_is_false(json_at(endpoint, "conditions", "ready")) ||
           json_bool_at(endpoint, "conditions", "serving");
}

json_t *network_pod_ports(const json_t *pod)
{
    json_t *ports = json_array(), *container;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "containers"), i, container)
        json_array_extend(ports, json_object_get(container, "ports"));
    json_array_foreach(json_at(pod, "spec", "initContainers"), i, container)
    {
        if (!strcmp(json_str_or_empty(container, "restartPolicy"), "Always"))
            json_array_extend(ports, json_object_get(container, "ports"));
    }
    return ports;
}

/* Of "api=6443,peers=6444"; 0: it names none. */
static int annotated_port(const json_t *items, const char *use)
{
    size_t len = strlen(use);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const char *text = json_or_empty_(json_array_get(items, i));
        long port = !strncmp(text, use, len) && text[len] == '=' ? strtol(text + len + 1, NULL, 10) : 0;
        if (port > 0 && port <= UINT16_MAX)
            return (int)port;
    }
    return 0;
}

/* An agent may not name ports, or it could take any from the Services at an address that it shares. So only
 * the default port of its kubelet counts. */
json_t *network_node_ports(const json_t *node)
{
    json_auto_t *items = network_split(kube_annotation(node, NETWORK_BALANCER));
    bool usual = json_int_or(0, node, "status", "daemonEndpoints", "kubeletEndpoint", "Port") == PORT_KUBELET;
    const struct ports_node runs = {
        .api = annotated_port(items, "api"),
        .peers = annotated_port(items, "peers"),
        .kubelet = usual ? PORT_KUBELET : annotated_port(items, "kubelet"),
        .wireguard = strstr(kube_annotation(node, NETWORK_LINK) ?: "", NETWORK_LINK_WIREGUARD),
        .mirrors = json_has_text(json_at(node, "status", "declaredFeatures"), NEEDS_MIRRORS)};
    struct port_use rows[PORTS_MAX];
    size_t count = ports_of(rows, &runs);
    json_t *ports = json_array();
    for (size_t i = 0; i < count; i++)
        if (rows[i].flags & PORT_RESERVED)
            json_array_append_new(ports, json_pack("{ss ss si}", "use", rows[i].name, "protocol",
                                                   rows[i].protocol, "port", rows[i].first));
    return ports;
}

json_t *network_ingress_ports(const json_t *node)
{
    json_auto_t *ports = network_split(kube_annotation(node, NETWORK_INGRESS_PORTS));
    json_auto_t *gateways = network_split(kube_annotation(node, NETWORK_GATEWAY_PORTS));
    json_array_extend(ports, gateways);
    if (!json_array_size(ports))
        return NULL;
    return json_pack("{sO so}", "ports", ports, "yields",
                     network_split(kube_annotation(node, NETWORK_INGRESS_YIELDS)));
}

bool network_ingress_blocks(const json_t *ingress_ports, const json_t *pod)
{
    if (!ingress_ports || json_has_text(json_at(ingress_ports, "yields"), kube_namespace(pod)))
        return false;
    json_auto_t *ports = network_pod_ports(pod);
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *port = json_array_get(ports, i);
        char number[12];
        snprintf(number, sizeof(number), "%d", (int)json_int_or(0, port, "hostPort"));
        if (!strcmp(json_str(port, "protocol") ?: "TCP", "TCP") &&
            json_has_text(json_at(ingress_ports, "ports"), number))
            return true;
    }
    return false;
}

json_t *network_split(const char *list)
{
    json_t *items = json_array();
    while (list && *list) {
        size_t len = strcspn(list, ",");
        json_array_append_new(items, json_stringn(list, len));
        list += len + (list[len] == ',');
    }
    return items;
}
