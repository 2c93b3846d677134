/* See service.h. */
#include "ingress/gateway/service.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/gateway/addresses.h"

#define SUFFIX "-katena"
#define LABEL_MAX 63
#define MANAGED_BY "app.kubernetes.io/managed-by"
#define MANAGER "katena-gateway"
#define CLASS "katena.io/gateway-class"
#define DIGEST "katena.io/gateway-digest" /* shows that a label or annotation has to be removed */

/* The name of a Gateway may be longer than that of a Service, and have dots. Servers before 0.10.0 also
 * refuse a Service whose name begins with a digit. */
char *gateway_service_name(const json_t *gateway)
{
    const char *name = kube_name(gateway);
    char digest[FINGERPRINT_MAX];
    if (strlen(name) + strlen(SUFFIX) <= LABEL_MAX && *name >= 'a' && !strchr(name, '.'))
        return mem_printf("%s" SUFFIX, name);
    fingerprint(digest, name, strlen(name));
    return mem_printf("gateway-%s", digest);
}

static const json_t *find_port(const json_t *ports, int number)
{
    const json_t *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        if (json_int_or(0, port, "port") == number && !strcmp(json_str_or_empty(port, "protocol"), "TCP"))
            return port;
    }
    return NULL;
}

int gateway_node_port(const json_t *service, int port)
{
    return (int)json_int_or(0, find_port(json_at(service, "spec", "ports"), port), "nodePort");
}

bool gateway_service_is_ours(const json_t *service)
{
    return !strcmp(kube_label(service, MANAGED_BY) ?: "", MANAGER) &&
           !strcmp(json_str_or_empty(kube_controller(service), "kind"), "Gateway");
}

bool gateway_class_is_certain(const json_t *gateway, const json_t *service, const json_t *classes)
{
    const char *class = json_str_or_empty(gateway, "spec", "gatewayClassName");
    return json_object_get(classes, class) || strcmp(class, kube_annotation(service, CLASS) ?: "") != 0;
}

/* ---- the Service ---- */

bool gateway_port_needs_service(const struct gateway *gateway, int port)
{
    return gateway->own_address || (port != INGRESS_HTTP_PORT && port != INGRESS_HTTPS_PORT);
}

/* A listener that is refused gets no port, but keeps the one it has: a mistake does not cost the address. */
static json_t *wanted_ports(const struct gateway *gateway)
{
    json_t *ports = json_array(), *spec;
    size_t i;
    json_array_foreach(json_at(gateway->object, "spec", "listeners"), i, spec)
    {
        const int port = (int)json_int_or(0, spec, "port");
        const bool accepted = !gateway->refused.reason && !gateway->listeners[i].refused.reason;
        if ((accepted || gateway_node_port(gateway->service, port)) &&
            gateway_port_needs_service(gateway, port) && !find_port(ports, port))
            json_array_append_new(ports, json_pack("{so si ss}", "name", json_sprintf("port-%d", port),
                                                   "port", port, "protocol", "TCP"));
    }
    return ports;
}

static json_t *wanted_metadata(const struct gateway *gateway)
{
    const json_t *object = gateway->object, *infrastructure = json_at(object, "spec", "infrastructure");
    json_t *labels = json_copy(json_at(infrastructure, "labels")) ?: json_object(),
           *annotations = json_copy(json_at(infrastructure, "annotations")) ?: json_object();
    json_auto_t *requested = gateway_requested_addresses(object);
    buf_auto struct buf list = BUF_INIT;
    json_set_str(labels, MANAGED_BY, MANAGER);
    if (strlen(kube_name(object)) <= LABEL_MAX)
        json_set_str(labels, GATEWAY_GROUP "/gateway-name", kube_name(object));
    for (size_t i = 0; gateway->own_address && i < json_array_size(requested); i++)
        buf_printf(&list, "%s%s", i ? "," : "", json_or_empty_(json_array_get(requested, i)));
    if (!gateway->own_address && json_array_size(requested) && !json_object_get(labels, NETWORK_NODE_POOL))
        json_set_str(labels, NETWORK_NODE_POOL, "");
    json_set_str(annotations, CLASS, json_str_or_empty(object, "spec", "gatewayClassName"));
    if (list.len)
        json_set_str(annotations, "metallb.io/loadBalancerIPs", list.data);
    return json_pack("{ss ss so so s[o]}", "namespace", kube_namespace(object), "name", gateway->service_name,
                     "labels", labels, "annotations", annotations, "ownerReferences",
                     kube_controller_ref(GATEWAY_GROUP "/v1", "Gateway", object));
}

/* With the policy Local, the node that a client connects to serves it, and sees its address. */
json_t *gateway_service(const struct gateway *gateway)
{
    json_auto_t *ports = wanted_ports(gateway);
    char digest[FINGERPRINT_MAX];
    if (!json_array_size(ports))
        return NULL;
    json_t *service =
        json_pack("{ss ss so s{ss ss ss sO}}", "apiVersion", "v1", "kind", "Service", "metadata",
                  wanted_metadata(gateway), "spec", "type", "LoadBalancer", "externalTrafficPolicy", "Local",
                  "ipFamilyPolicy", "PreferDualStack", "ports", ports);
    mem_auto char *text = json_dumps(service, JSON_COMPACT | JSON_SORT_KEYS);
    fingerprint(digest, text, strlen(text));
    json_set_str(json_at(service, "metadata", "annotations"), DIGEST, digest);
    return service;
}

bool gateway_service_is_current(const json_t *service, const json_t *wanted)
{
    const json_t *port;
    size_t i;
    json_array_foreach(json_at(wanted, "spec", "ports"), i, port)
    {
        if (!gateway_node_port(service, (int)json_int_or(0, port, "port")))
            return false;
    }
    return !strcmp(kube_annotation(service, DIGEST) ?: "", kube_annotation(wanted, DIGEST));
}

/* ---- its endpoints ---- */

/* A node stays an endpoint while it opens the socket of a new listener. */
static bool serves(const json_t *node, const struct gateway *gateway)
{
    const json_t *port;
    size_t i;
    json_array_foreach(json_at(gateway->service, "spec", "ports"), i, port)
    {
        if (gateway_sockets_have(kube_annotation(node, NETWORK_GATEWAY_PORTS),
                                 (int)json_int_or(0, port, "nodePort")))
            return true;
    }
    return false;
}

/* Other nodes cannot reach an agent behind NAT. They prefer ready endpoints, while it takes its own. */
static json_t *conditions_of(const json_t *node)
{
    return kube_annotation(node, AGENT_SITE) ? json_pack("{sb sb}", "ready", false, "serving", true)
                                             : json_pack("{sb}", "ready", true);
}

static json_t *endpoints_of(const json_t *nodes, const struct gateway *gateway, enum ip_family family)
{
    json_t *endpoints = json_array(), *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        const char *address = network_node_ip(node, "InternalIP", family);
        if (address && serves(node, gateway))
            json_array_append_new(endpoints, json_pack("{s[s] so ss}", "addresses", address, "conditions",
                                                       conditions_of(node), "nodeName", kube_name(node)));
    }
    return endpoints;
}

static json_t *slice_ports(const json_t *service)
{
    json_t *ports = json_array(), *port;
    size_t i;
    json_array_foreach(json_at(service, "spec", "ports"), i, port)
    {
        if (json_at(port, "nodePort"))
            json_array_append_new(ports, json_pack("{ss sO ss}", "name", json_str_or_empty(port, "name"),
                                                   "port", json_at(port, "nodePort"), "protocol",
                                                   json_str_or_empty(port, "protocol")));
    }
    return ports;
}

json_t *gateway_slices(const struct ingress_world *world, const struct gateway *gateway)
{
    const json_t *service = gateway->service;
    json_auto_t *nodes = gateway_nodes(world, 0);
    json_t *slices = json_array();
    enum ip_family families[IP_FAMILIES];
    for (size_t i = 0, count = service ? network_service_families(families, service) : 0; i < count; i++) {
        json_t *metadata =
            json_pack("{ss so s{ss ss} s[o]}", "namespace", kube_namespace(service), "name",
                      json_sprintf("%s-ipv%d", kube_name(service), families[i] == IP_V6 ? 6 : 4), "labels",
                      INGRESS_SLICE_LABEL, kube_name(service), "endpointslice.kubernetes.io/managed-by",
                      MANAGER, "ownerReferences", kube_controller_ref("v1", "Service", service));
        json_array_append_new(slices, json_pack("{ss ss so ss so so}", "apiVersion", "discovery.k8s.io/v1",
                                                "kind", "EndpointSlice", "metadata", metadata, "addressType",
                                                ip_family_name(families[i]), "ports", slice_ports(service),
                                                "endpoints", endpoints_of(nodes, gateway, families[i])));
    }
    return slices;
}

bool gateway_slice_is_current(const json_t *slice, const json_t *wanted)
{
    return kube_equal(json_at(slice, "metadata", "ownerReferences"),
                      json_at(wanted, "metadata", "ownerReferences")) &&
           kube_equal(json_at(slice, "ports"), json_at(wanted, "ports")) &&
           kube_equal(json_at(slice, "endpoints"), json_at(wanted, "endpoints"));
}
