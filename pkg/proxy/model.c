/* See model.h. */
#include "proxy/model.h"

#include "client/kube.h"
#include "client/network.h"
#include "codec/json.h"

#include <netinet/ether.h>
#include <stdio.h>
#include <string.h>

#define AFFINITY_S 10800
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
    json_t *all[] = {m->guests, m->host_endpoints, m->services,   m->slices, m->slice_services, m->nodes,
                     m->far,    m->policies,       m->namespaces, m->pods,   m->stale_services};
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
    return ip_parse(&ip, text) ? json_string(ip_print(clean, &ip)) : NULL;
}

static json_t *network_of(const char *text)
{
    struct ip ip;
    char clean[IP_TEXT_MAX];
    bool valid = sscanf(text, "%51s", clean) == 1 && ip_parse_network(&ip, clean);
    return valid ? json_string(ip_print_network(clean, &ip)) : NULL;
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

/* ---- Services ---- */

static bool spec_is(const json_t *service, const char *member, const char *value)
{
    return !strcmp(json_str_or_empty(service, "spec", member), value);
}

/* By its labels a service can say that another program serves it. */
static bool needs_rules(const json_t *service)
{
    const char *proxy = kube_label(service, NETWORK_PROXY_NAME);
    return !spec_is(service, "type", "ExternalName") &&
           !kube_label(service, "service.kubernetes.io/headless") &&
           (!proxy || !strcmp(proxy, NETWORK_OWN_PROXY)) &&
           (network_service_ip(service, IP_V4) || network_service_ip(service, IP_V6));
}

/* A port of the nodes is the service's once its status says so: until then it may be somebody else's. */
static void withhold_ports(json_t *ports, const json_t *ingress)
{
    json_auto_t *granted = ports_of(json_object_get(ingress, "ports"), "port");
    json_t *port, *other;
    size_t i, k;
    json_array_foreach(ports, i, port)
    {
        bool found = false;
        json_array_foreach(granted, k, other)
        {
            found |= json_equal(json_at(port, "port"), json_at(other, "port")) &&
                     json_equal(json_at(port, "protocol"), json_at(other, "protocol"));
        }
        json_object_set_new(port, "withheld", json_boolean(!found));
    }
}

static void add_balancer(json_t *fact, const json_t *service)
{
    const json_t *ingresses = json_at(service, "status", "loadBalancer", "ingress");
    const json_t *ranges = json_at(service, "spec", "loadBalancerSourceRanges");
    json_auto_t *annotated = network_split(kube_annotation(service, SOURCE_RANGES));
    json_t *item;
    size_t i;
    json_array_foreach(ingresses, i, item)
    {
        if (strcmp(json_str_or_empty(item, "ipMode"), "Proxy") != 0)
            json_array_append_new(json_array_ensure(fact, "balancer"), address_of(json_str(item, "ip")));
    }
    json_array_foreach(json_array_size(ranges) ? ranges : annotated, i, item)
        json_array_append_new(json_array_ensure(fact, "sources"), network_of(json_or_empty_(item)));
    json_set_int(fact, "health", json_int_or(0, service, "spec", "healthCheckNodePort"));
    if (!kube_condition(service, NETWORK_BALANCED))
        return;
    json_object_set_new(fact, "onNodes", json_true());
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
    if (!from_outside || !strcmp(masquerade, "true"))
        return;
    json_object_set_new(fact, "keeps", json_true());
    if (!strcmp(masquerade, "false"))
        json_object_set_new(fact, "hosts", json_true());
}

static json_t *service_of(const json_t *service)
{
    json_t *ips = pair_of(address_of(network_service_ip(service, IP_V4)),
                          address_of(network_service_ip(service, IP_V6)));
    json_t *fact = json_pack("{so so sb sb sb}", "ips", ips, "ports",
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
    add_keeping(fact, service);
    return fact;
}

bool proxy_model_service(struct proxy_model *m, const json_t *service, bool gone)
{
    char key[KUBE_KEY_MAX];
    if (!store(m->services, service, !gone && needs_rules(service) ? service_of(service) : NULL))
        return false;
    kube_key(key, service);
    json_object_set_new(m->stale_services, key, json_true());
    return true;
}

static json_t *slice_of(const json_t *slice)
{
    json_t *endpoints = json_array(), *endpoint;
    size_t i;
    json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
    {
        /* All addresses of an endpoint are the same endpoint: the first one is used. */
        json_auto_t *ip = address_of(json_string_value(json_array_get(json_at(endpoint, "addresses"), 0)));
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
    return json_pack("{so so}", "ports", ports_of(json_object_get(slice, "ports"), "port"), "endpoints",
                     endpoints);
}

static bool store_slice(struct proxy_model *m, const char *service, const json_t *slice, json_t *value)
{
    json_t *slices = json_object_ensure(m->slices, service);
    bool changed = store(slices, slice, value);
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
    const char *name = gone ? NULL : kube_label(slice, "kubernetes.io/service-name");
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

static json_t *node_of(const json_t *node)
{
    json_t *pods = pair_of(network_of(json_str_or_empty(node, "spec", "podCIDR")),
                           network_of(json_or_empty_(json_array_get(json_at(node, "spec", "podCIDRs"), 1))));
    const char *link = kube_annotation(node, NETWORK_LINK);
    return json_pack("{ss* so so so ss* so* sb sb sb sI}", "lent", kube_annotation(node, NETWORK_LENT),
                     "pods", pods, "inner", node_ips(node, "InternalIP"), "outer",
                     node_ips(node, "ExternalIP"), "zone", kube_label(node, "topology.kubernetes.io/zone"),
                     "link", link_of(link), "nodePorts", link && strstr(link, NETWORK_LINK_NODE_PORTS),
                     "allWays", link && strstr(link, NETWORK_LINK_ALL_WAYS), "hosts",
                     link && strstr(link, NETWORK_LINK_HOSTS), "created", (json_int_t)kube_created(node));
}

bool proxy_model_node(struct proxy_model *m, const json_t *node, bool gone)
{
    bool changed = store(m->nodes, node, gone ? NULL : node_of(node));
    m->stale_nodes |= changed;
    m->lends |= kube_annotation(node, NETWORK_LENT) != NULL;
    return changed;
}

void proxy_model_far(struct proxy_model *m, json_t *far)
{
    if (!json_equal(m->far, far))
        json_object_set_new(m->stale_services, PROXY_MODEL_API, json_true());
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
                     ports_of(ports, "containerPort"), "told", told);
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
