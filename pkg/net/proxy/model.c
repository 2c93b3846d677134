/* See model.h. */
#include "proxy/model.h"

#include "base/ip_lenient.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "helpers/address_pool.h"
#include "helpers/network.h"
#include "helpers/sleep.h"
#include "proxy/wireguard.h"

#include <netinet/ether.h>
#include <stdio.h>
#include <string.h>

#define LABEL_HEADLESS "service.kubernetes.io/headless"

#define AFFINITY_S 10800
#define UNPACKED_PORTS_MAX 100
#define PORT_KEY_MAX 80 /* "tcp http" */
#define SPACES " \t\r\n"
#define SOURCE_RANGES "service.beta.kubernetes.io/load-balancer-source-ranges"

void proxy_model_init(struct proxy_model *m)
{
    *m = (struct proxy_model){.services = json_object(),
                              .slices = json_object(),
                              .slice_services = json_object(),
                              .nodes = json_object(),
                              .far = json_object(),
                              .policies = json_object(),
                              .namespaces = json_object(),
                              .pods = json_object(),
                              .stale_services = json_object()};
}

void proxy_model_free(struct proxy_model *m)
{
    json_t *all[] = {m->guests,    m->host_endpoints, m->services,   m->slices, m->slice_services, m->nodes,
                     m->far,       m->policies,       m->namespaces, m->pods,   m->stale_services, m->refused,
                     m->conflicts, m->virtual_ips,    m->gated};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        json_decref(all[i]);
}

/* Keeps what is known of an object, which is taken over; NULL removes. Returns whether it is news. */
static bool store(json_t *map, const json_t *object, json_t *value)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_t *old = json_object_get(map, key);
    bool changed = value ? !json_equal(old, value) : old != NULL;
    if (!changed)
        json_decref(value);
    else if (value)
        json_object_set_new(map, key, value);
    else
        json_object_del(map, key);
    return changed;
}

/* ---- addresses and ports ---- */

/* NULL, which no array takes, for what is none. */
static json_t *address_of(const char *text)
{
    struct ip ip;
    char clean[IP_TEXT_MAX];
    return ip_parse_lenient(&ip, text) ? json_string(ip_print(clean, &ip)) : NULL;
}

static json_t *network_of(const char *text)
{
    struct ip ip;
    char clean[IP_TEXT_MAX];
    return ip_parse_network_lenient(&ip, text) ? json_string(ip_print_network(clean, &ip)) : NULL;
}

/* Takes two over, in any order; either may be NULL. */
static json_t *pair_of(json_t *a, json_t *b)
{
    json_t *pair = json_pack("[nn]");
    json_array_set_new(pair, ip_family_of(json_or_empty_(b)), b);
    json_array_set_new(pair, ip_family_of(json_or_empty_(a)), a);
    return pair;
}

const char *proxy_model_ip(const json_t *fact, const char *member, enum ip_family family)
{
    return json_string_value(json_array_get(json_object_get(fact, member), family));
}

const char *proxy_model_protocol(const json_t *port)
{
    const char *protocol = json_str_or_empty(port, "protocol");
    return !*protocol || !strcmp(protocol, "TCP") ? "tcp"
           : !strcmp(protocol, "UDP")             ? "udp"
           : !strcmp(protocol, "SCTP")            ? "sctp"
                                                  : NULL;
}

/* member: the one that has the number. */
static json_t *ports_of(const json_t *ports, const char *member)
{
    json_t *out = json_array(), *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        const char *protocol = proxy_model_protocol(port);
        json_int_t number = json_int_or(0, port, member), node = json_int_or(0, port, "nodePort");
        if (protocol && number > 0 && number <= UINT16_MAX && node >= 0 && node <= UINT16_MAX)
            json_array_append_new(out, json_pack("{ss ss sI sI}", "name", json_str_or_empty(port, "name"),
                                                 "protocol", protocol, "port", number, "nodePort", node));
    }
    return out;
}

/* For proxy_model_numbers. A pod's ports without a name are of no use here. */
static json_t *numbers_of(const json_t *ports, const char *member, bool only_named)
{
    json_auto_t *valid = ports_of(ports, member);
    json_t *out = json_object(), *port;
    char key[PORT_KEY_MAX];
    size_t i;
    json_array_foreach(valid, i, port)
    {
        const char *name = json_str_or_empty(port, "name");
        snprintf(key, sizeof(key), "%s %s", json_str_or_empty(port, "protocol"), name);
        if (*name || !only_named)
            json_array_append(json_array_ensure(out, key), json_at(port, "port"));
    }
    return out;
}

const json_t *proxy_model_numbers(const json_t *fact, const char *protocol, const char *name)
{
    char key[PORT_KEY_MAX];
    snprintf(key, sizeof(key), "%s %s", protocol, name);
    return json_at(fact, "ports", key);
}

/* ---- Services ---- */

bool proxy_model_pack_ports(json_t *service, bool packed)
{
    const json_t *ports = json_object_get(service, "ports");
    struct buf text buf_auto = BUF_INIT;
    if (json_is_string(ports) == packed)
        return false;
    if (packed)
        json_dump_buf(&text, ports);
    json_object_set_new(service, "ports",
                        packed ? json_string(buf_str(&text)) : json_loads(json_or_empty_(ports), 0, NULL));
    return true;
}

static bool spec_is(const json_t *service, const char *member, const char *value)
{
    return !strcmp(json_str_or_empty(service, "spec", member), value);
}

/* By its labels a service can say that another program serves it. */
static bool needs_rules(const json_t *service)
{
    const char *proxy = kube_label(service, NETWORK_PROXY_NAME);
    return !spec_is(service, "type", "ExternalName") && !kube_label(service, LABEL_HEADLESS) &&
           (!proxy || !strcmp(proxy, NETWORK_OWN_PROXY)) &&
           (network_service_ip(service, IP_V4) || network_service_ip(service, IP_V6));
}

static char *key_of_port(char out[PORT_KEY_MAX], const json_t *port)
{
    snprintf(out, PORT_KEY_MAX, "%s %d", json_str_or_empty(port, "protocol"),
             (int)json_int_or(0, port, "port"));
    return out;
}

/* A port of the nodes, or of a shared address, is the service's once its status says so: until then it may be
 * somebody else's. */
static void withhold_ports(json_t *ports, const json_t *ingress)
{
    json_auto_t *listed = ports_of(json_object_get(ingress, "ports"), "port"), *granted = json_object();
    char key[PORT_KEY_MAX];
    json_t *port;
    size_t i;
    json_array_foreach(listed, i, port) json_object_set_new(granted, key_of_port(key, port), json_true());
    json_array_foreach(ports, i, port)
        json_object_set_new(port, "withheld", json_boolean(!json_at(granted, key_of_port(key, port))));
}

/* The field comes before the annotation, which nothing validates. A blank annotation is none. */
static void add_sources(json_t *fact, const json_t *service)
{
    const json_t *ranges = json_at(service, "spec", "loadBalancerSourceRanges");
    const char *annotation = kube_annotation(service, SOURCE_RANGES) ?: "";
    json_auto_t *annotated = network_split(annotation + strspn(annotation, SPACES));
    json_t *item;
    size_t i;
    json_array_foreach(json_array_size(ranges) ? ranges : annotated, i, item)
    {
        const char *text = json_or_empty_(item) + strspn(json_or_empty_(item), SPACES);
        bool valid = json_array_append_new(json_array_ensure(fact, "sources"), network_of(text)) == 0;
        if (!valid && *text && !json_at(fact, "badSource"))
            json_object_set_new(fact, "badSource", json_sprintf("%.64s", text) ?: json_string("?"));
    }
}

static void add_balancer(json_t *fact, const json_t *service)
{
    const json_t *ingresses = json_at(service, "status", "loadBalancer", "ingress");
    json_t *item;
    size_t i;
    json_array_foreach(ingresses, i, item)
    {
        if (strcmp(json_str_or_empty(item, "ipMode"), "Proxy") != 0)
            json_array_append_new(json_array_ensure(fact, "balancer"), address_of(json_str(item, "ip")));
    }
    add_sources(fact, service);
    json_set_int(fact, "health", json_int_or(0, service, "spec", "healthCheckNodePort"));
    bool pooled = kube_condition(service, ADDRESS_POOL_CONDITION);
    if (!pooled && !kube_condition(service, NETWORK_BALANCED))
        return;
    json_object_set_new(fact, pooled ? "pooled" : "onNodes", json_true());
    withhold_ports(json_object_get(fact, "ports"), json_array_get(ingresses, 0));
}

static bool has_node_ports(const json_t *fact)
{
    json_t *port;
    size_t i;
    json_array_foreach(json_at(fact, "ports"), i, port)
    {
        if (json_int_or(0, port, "nodePort"))
            return true;
    }
    return false;
}

static void add_keeping(json_t *fact, const json_t *service)
{
    const char *masquerade = kube_annotation(service, NETWORK_MASQUERADE) ?: "";
    bool from_outside = json_bool_at(fact, "onNodes") || json_bool_at(fact, "nodePorts") ||
                        json_at(fact, "outer") || json_at(fact, "balancer");
    if (!from_outside || !strcasecmp(masquerade, "true"))
        return;
    json_object_set_new(fact, "keeps", json_true());
    if (!strcasecmp(masquerade, "false"))
        json_object_set_new(fact, "hosts", json_true());
}

static json_t *service_of(const json_t *service)
{
    json_t *ips = pair_of(address_of(network_service_ip(service, IP_V4)),
                          address_of(network_service_ip(service, IP_V6)));
    json_t *fact = json_pack("{ss sI so so sb sb sb}", "uid", kube_uid(service), "created",
                             (json_int_t)kube_created(service), "ips", ips, "ports",
                             ports_of(json_at(service, "spec", "ports"), "port"), "near",
                             spec_is(service, "trafficDistribution", "PreferSameNode"), "localIn",
                             spec_is(service, "internalTrafficPolicy", "Local"), "localOut",
                             spec_is(service, "externalTrafficPolicy", "Local"));
    json_t *ip;
    size_t i;
    json_array_foreach(json_at(service, "spec", "externalIPs"), i, ip)
        json_array_append_new(json_array_ensure(fact, "outer"), address_of(json_string_value(ip)));
    if (spec_is(service, "sessionAffinity", "ClientIP"))
        json_set_int(
            fact, "affinity",
            json_int_or(AFFINITY_S, service, "spec", "sessionAffinityConfig", "clientIP", "timeoutSeconds"));
    if (spec_is(service, "type", "LoadBalancer"))
        add_balancer(fact, service);
    if (has_node_ports(fact))
        json_object_set_new(fact, "nodePorts", json_true());
    if (sleep_service_is_on_demand(service))
        json_object_set_new(fact, "onDemand", json_true());
    add_keeping(fact, service);
    size_t count = json_array_size(json_at(fact, "ports"));
    json_set_int(fact, "portCount", (int64_t)count);
    proxy_model_pack_ports(fact, count > UNPACKED_PORTS_MAX);
    return fact;
}

bool proxy_model_service(struct proxy_model *m, const json_t *service, bool gone)
{
    char key[KUBE_KEY_MAX];
    if (!store(m->services, service, !gone && needs_rules(service) ? service_of(service) : NULL))
        return false;
    kube_key(key, service);
    m->endpoint_left |= !json_object_get(m->services, key);
    json_object_set_new(m->stale_services, key, json_true());
    return true;
}

/* The API refuses special addresses, but not as IPv4-mapped ones. */
static json_t *endpoint_address(const char *text)
{
    struct ip ip;
    return ip_parse_lenient(&ip, text) && !ip_is_special(&ip) ? address_of(text) : NULL;
}

static json_t *slice_of(const json_t *slice)
{
    json_t *endpoints = json_array(), *endpoint;
    size_t i;
    json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
    {
        /* All addresses of an endpoint are the same endpoint: the first one is used. */
        json_auto_t *ip =
            endpoint_address(json_string_value(json_array_get(json_at(endpoint, "addresses"), 0)));
        const json_t *serving = json_at(endpoint, "conditions", "serving");
        bool is_ready =
            !json_is_false(json_at(endpoint, "conditions", "ready")); /* unknown counts as ready */
        bool is_serving = serving ? json_is_true(serving) : is_ready;
        if (ip && (is_ready || is_serving))
            json_array_append_new(endpoints, json_pack("{sO ss so* sb sb}", "ip", ip, "node",
                                                       json_str_or_empty(endpoint, "nodeName"), "zones",
                                                       json_deep_copy(json_at(endpoint, "hints", "forZones")),
                                                       "ready", is_ready, "serving", is_serving));
    }
    return json_pack("{so so}", "ports", numbers_of(json_object_get(slice, "ports"), "port", false),
                     "endpoints", endpoints);
}

/* Whether a slice had an endpoint that is not ready in it any more. Either may be NULL. */
static bool has_lost_endpoint(const json_t *before, const json_t *now)
{
    json_auto_t *ready = json_object();
    json_t *endpoint;
    size_t i;
    json_array_foreach(json_at(now, "endpoints"), i, endpoint)
        json_object_set(ready, json_str_or_empty(endpoint, "ip"), json_at(endpoint, "ready"));
    json_array_foreach(json_at(before, "endpoints"), i, endpoint)
    {
        if (!json_bool_at(ready, json_str_or_empty(endpoint, "ip")))
            return true;
    }
    return false;
}

static bool store_slice(struct proxy_model *m, const char *service, const json_t *slice, json_t *value)
{
    json_t *slices = json_object_ensure(m->slices, service);
    char key[KUBE_KEY_MAX];
    kube_key(key, slice);
    bool lost = has_lost_endpoint(json_object_get(slices, key), value), changed = store(slices, slice, value);
    m->endpoint_left |= lost && changed;
    if (json_object_size(slices) == 0)
        json_object_del(m->slices, service);
    if (changed)
        json_object_set_new(m->stale_services, service, json_true());
    return changed;
}

bool proxy_model_slice(struct proxy_model *m, const json_t *slice, bool gone)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, slice);
    const char *name =
        gone || kube_label(slice, LABEL_HEADLESS) ? NULL : kube_label(slice, "kubernetes.io/service-name");
    const json_t *before = json_object_get(m->slice_services, key);
    json_t *service = name ? json_sprintf("%s/%s", kube_namespace(slice), name) : NULL;
    bool changed =
        before && !json_equal(before, service) && store_slice(m, json_string_value(before), slice, NULL);
    if (service)
        changed |= store_slice(m, json_string_value(service), slice, slice_of(slice));
    store(m->slice_services, slice, service);
    return changed;
}

/* ---- Nodes ---- */

static json_t *node_ips(const json_t *node, const char *type)
{
    return pair_of(address_of(network_node_ip(node, type, IP_V4)),
                   address_of(network_node_ip(node, type, IP_V6)));
}

static json_t *link_of(const char *text)
{
    struct ether_addr address;
    const uint8_t *b = address.ether_addr_octet;
    if (!text || !ether_aton_r(text, &address))
        return NULL;
    return json_sprintf("%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4], b[5]);
}

static json_t *all_addresses(const json_t *node)
{
    json_t *all = json_array(), *item;
    size_t i;
    json_array_foreach(json_at(node, "status", "addresses"), i, item)
        json_array_append_new(all, address_of(json_str(item, "address")));
    return all;
}

static json_t *ingress_ports(const json_t *node)
{
    json_auto_t *items = network_split(kube_annotation(node, NETWORK_INGRESS_PORTS));
    json_t *ports = json_array(), *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        long port = strtol(json_or_empty_(item), NULL, 10);
        if (port > 0 && port <= UINT16_MAX)
            json_array_append_new(ports, json_pack("{ss si}", "use", "ingress", "port", (int)port));
    }
    return ports;
}

static bool is_metered(const json_t *node)
{
    return strcmp(kube_label(node, METERED_LABEL) ?: "false", "false") != 0 ||
           kube_annotation(node, METERED_PEERS);
}

/* In lower case. */
static json_t *wireguard_key_of(const char *link)
{
    const char *mark = link ? strstr(link, NETWORK_LINK_WIREGUARD) : NULL;
    const char *key = mark ? mark + strlen(NETWORK_LINK_WIREGUARD) : "";
    size_t len = strspn(key, "0123456789abcdef");
    return len == 2 * (size_t)WIREGUARD_KEY_SIZE ? json_stringn(key, len) : NULL;
}

static json_t *node_of(const json_t *node)
{
    json_t *pods = pair_of(network_of(json_str_or_empty(node, "spec", "podCIDR")),
                           network_of(json_or_empty_(json_array_get(json_at(node, "spec", "podCIDRs"), 1))));
    const char *link = kube_annotation(node, NETWORK_LINK);
    return json_pack(
        "{so* so* ss* ss* so so so ss* so* sb sb sb sI so so so sb}", "wireguard", wireguard_key_of(link),
        "metered", is_metered(node) ? json_true() : NULL, "site", kube_annotation(node, AGENT_SITE), "lent",
        kube_annotation(node, NETWORK_LENT), "pods", pods, "inner", node_ips(node, "InternalIP"), "outer",
        node_ips(node, "ExternalIP"), "zone", kube_label(node, "topology.kubernetes.io/zone"), "link",
        link_of(link), "nodePorts", link && strstr(link, NETWORK_LINK_NODE_PORTS), "allWays",
        link && strstr(link, NETWORK_LINK_ALL_WAYS), "hosts", link && strstr(link, NETWORK_LINK_HOSTS),
        "created", (json_int_t)kube_created(node), "addresses", all_addresses(node), "ownPorts",
        network_node_ports(node), "ingressPorts", ingress_ports(node), "namesPorts",
        *(kube_annotation(node, NETWORK_BALANCER) ?: "") != 0);
}

bool proxy_model_node(struct proxy_model *m, const json_t *node, bool gone)
{
    bool changed = store(m->nodes, node, gone ? NULL : node_of(node));
    m->stale_nodes |= changed;
    m->stale_policies |= changed; /* they may admit its ingress */
    m->lends |= kube_annotation(node, NETWORK_LENT) != NULL;
    return changed;
}

bool proxy_model_has_ingress(const json_t *node, int port)
{
    const json_t *ports = json_at(node, "ingressPorts");
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_int_or(0, json_array_get(ports, i), "port") == port)
            return true;
    return false;
}

void proxy_model_far(struct proxy_model *m, json_t *far)
{
    if (!json_equal(m->far, far)) {
        json_object_set_new(m->stale_services, PROXY_MODEL_API, json_true());
        m->stale_policies = true;
    }
    json_decref(m->far);
    m->far = far;
}

bool proxy_model_balances(const json_t *service, const json_t *node, enum ip_family family)
{
    const json_t *inner = json_array_get(json_at(node, "inner"), family);
    const json_t *outer = json_array_get(json_at(node, "outer"), family), *ip;
    size_t i;
    json_array_foreach(json_at(service, "balancer"), i, ip)
    {
        if (json_equal(ip, inner) || json_equal(ip, outer))
            return json_bool_at(service, "onNodes");
    }
    return false;
}

json_t *proxy_model_balanced_ports(const struct proxy_model *m, const char *node_name)
{
    json_t *all = json_array(), *node = json_at(m->nodes, node_name), *service, *port;
    const char *name;
    size_t i;
    json_object_foreach(m->services, name, service)
    {
        if (!proxy_model_balances(service, node, IP_V4) && !proxy_model_balances(service, node, IP_V6))
            continue;
        json_array_foreach(json_at(service, "ports"), i, port)
        {
            if (!json_bool_at(port, "withheld") && !strcmp(json_str_or_empty(port, "protocol"), "tcp"))
                json_array_append_new(
                    all, json_pack("{ss si}", "service", name, "port", (int)json_int_or(0, port, "port")));
        }
    }
    return all;
}

/* ---- what policies are about ---- */

static bool store_for_policies(struct proxy_model *m, json_t *map, const json_t *object, json_t *value)
{
    bool changed = store(map, object, value);
    m->stale_policies |= changed;
    return changed;
}

bool proxy_model_policy(struct proxy_model *m, const json_t *policy, bool gone)
{
    json_t *fact = gone ? NULL
                        : json_pack("{ss so*}", "namespace", kube_namespace(policy), "spec",
                                    json_deep_copy(json_at(policy, "spec")));
    return store_for_policies(m, m->policies, policy, fact);
}

bool proxy_model_namespace(struct proxy_model *m, const json_t *namespace, bool gone)
{
    json_t *labels = gone ? NULL : json_deep_copy(json_at(namespace, "metadata", "labels"));
    return store_for_policies(m, m->namespaces, namespace, labels);
}

static json_t *find_pod(const struct proxy_model *m, const json_t *pod)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    json_t *fact = json_object_get(m->pods, key);
    return strcmp(json_str_or_empty(fact, "uid"), kube_uid(pod)) ? NULL : fact;
}

static json_t *pod_of(const json_t *pod, const json_t *before)
{
    json_auto_t *ports = network_pod_ports(pod);
    bool told =
        json_bool_at(before, "told") && json_equal(json_at(before, "node"), json_at(pod, "spec", "nodeName"));
    json_t *ips =
        told ? json_incref(json_object_get(before, "ips"))
             : pair_of(address_of(network_pod_ip(pod, IP_V4)), address_of(network_pod_ip(pod, IP_V6)));
    return json_pack("{ss ss ss so* so so sb}", "uid", kube_uid(pod), "namespace", kube_namespace(pod),
                     "node", json_str_or_empty(pod, "spec", "nodeName"), "labels",
                     json_deep_copy(json_at(pod, "metadata", "labels")), "ips", ips, "ports",
                     numbers_of(ports, "containerPort", true), "told", told);
}

bool proxy_model_pod(struct proxy_model *m, const json_t *pod, bool gone)
{
    bool counts = !gone && !kube_pod_terminal(pod) && !json_bool_at(pod, "spec", "hostNetwork");
    return store_for_policies(m, m->pods, pod, counts ? pod_of(pod, find_pod(m, pod)) : NULL);
}

const char *proxy_model_pod_node(const struct proxy_model *m, const json_t *pod)
{
    return json_str_or_empty(find_pod(m, pod), "node");
}

bool proxy_model_pod_addresses(struct proxy_model *m, const json_t *pod, const char *addresses)
{
    json_t *fact = json_copy(find_pod(m, pod));
    json_auto_t *list = network_split(addresses);
    if (!fact)
        return false;
    json_object_set_new(fact, "ips",
                        pair_of(address_of(json_string_value(json_array_get(list, 0))),
                                address_of(json_string_value(json_array_get(list, 1)))));
    json_object_set_new(fact, "told", json_true());
    store_for_policies(m, m->pods, pod, fact);
    return true;
}
