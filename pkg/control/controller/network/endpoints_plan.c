/* See endpoints_plan.h. */
#include "controller/network/endpoints_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <stdlib.h>
#include <string.h>

#define LABEL_HEADLESS "service.kubernetes.io/headless"
#define LABEL_MANAGED_BY "endpoints.kubernetes.io/managed-by"
#define ANNOTATION_OVER "endpoints.kubernetes.io/over-capacity"

bool endpoints_wanted(const json_t *service)
{
    return strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName") != 0 &&
           json_object_size(json_at(service, "spec", "selector")) > 0 && !kube_deleting(service);
}

bool endpoints_has_pod(const json_t *pod, enum ip_family family, bool include_terminating)
{
    if (kube_pod_terminal(pod) || !network_pod_ip(pod, family))
        return false;
    return include_terminating || !kube_deleting(pod);
}

const char *endpoints_hostname(const json_t *service, const json_t *pod)
{
    const char *hostname = json_str_or_empty(pod, "spec", "hostname");
    bool own = *hostname && !strcmp(json_str_or_empty(pod, "spec", "subdomain"), kube_name(service));
    return own ? hostname : NULL;
}

json_t *endpoints_target(const json_t *pod)
{
    return json_pack("{ss ss ss ss}", "kind", "Pod", "namespace", kube_namespace(pod), "name", kube_name(pod),
                     "uid", kube_uid(pod));
}

json_t *endpoints_labels(const json_t *service)
{
    json_t *labels = json_deep_copy(json_at(service, "metadata", "labels"));
    if (!labels)
        labels = json_object();
    const char *ip = json_str_or_empty(service, "spec", "clusterIP");
    if (!*ip || !strcmp(ip, "None"))
        json_set_str(labels, LABEL_HEADLESS, "");
    else
        json_object_del(labels, LABEL_HEADLESS);
    return labels;
}

json_t *endpoints_limit_pods(const json_t *service, const json_t *pods)
{
    size_t most = ENDPOINTS_PAIRS_MAX / (json_array_size(json_at(service, "spec", "ports")) ?: 1);
    if (json_array_size(pods) <= most)
        return json_copy((json_t *)pods);
    json_t *kept = json_array();
    for (int ready = 1; ready >= 0; ready--)
        for (size_t i = 0; i < json_array_size(pods) && json_array_size(kept) < most; i++) {
            json_t *pod = json_array_get(pods, i);
            if ((kube_pod_ready(pod) && !kube_deleting(pod)) == ready)
                json_array_append(kept, pod);
        }
    return kept;
}

static const char *protocol_of(const json_t *port)
{
    const char *protocol = json_str_or_empty(port, "protocol");
    return *protocol ? protocol : "TCP";
}

/* Adds to named: protocol to name to number. The first of a name counts. */
static void add_named_ports(json_t *named, const json_t *containers, bool sidecars_only)
{
    size_t i, j;
    json_t *container, *port;
    json_array_foreach(containers, i, container)
    {
        if (sidecars_only && strcmp(json_str_or_empty(container, "restartPolicy"), "Always") != 0)
            continue;
        json_array_foreach(json_object_get(container, "ports"), j, port)
        {
            const char *name = json_str(port, "name");
            if (name && !json_at(named, protocol_of(port), name))
                json_set_int(json_object_ensure(named, protocol_of(port)), name,
                             json_int_or(0, port, "containerPort"));
        }
    }
}

/* The number behind a service's port at a pod; 0: the pod has none of that name. *named is made when it is
 * first needed. */
static int64_t target_port(const json_t *service_port, const json_t *pod, json_t **named)
{
    const json_t *target = json_object_get(service_port, "targetPort");
    if (json_is_integer(target) && json_integer_value(target) > 0)
        return json_integer_value(target);
    const char *name = json_string_value(target);
    if (!name || !*name)
        return json_int_or(0, service_port, "port");
    if (!*named) {
        *named = json_object();
        add_named_ports(*named, json_at(pod, "spec", "containers"), false);
        add_named_ports(*named, json_at(pod, "spec", "initContainers"), true);
    }
    return json_int_or(0, *named, protocol_of(service_port), name);
}

json_t *endpoints_ports(const json_t *service, const json_t *pod)
{
    json_t *ports = json_array();
    json_auto_t *named = NULL;
    size_t i;
    json_t *service_port;
    json_array_foreach(json_at(service, "spec", "ports"), i, service_port)
    {
        int64_t number = target_port(service_port, pod, &named);
        if (!number)
            continue;
        json_t *port = json_pack("{ss sI ss}", "name", json_str_or_empty(service_port, "name"), "port",
                                 (json_int_t)number, "protocol", protocol_of(service_port));
        const char *app = json_str(service_port, "appProtocol");
        if (app)
            json_set_str(port, "appProtocol", app);
        json_array_append_new(ports, port);
    }
    return ports;
}

static int compare_address(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int order = strcmp(json_str_or_empty(a, "ip"), json_str_or_empty(b, "ip"));
    return order ? order
                 : strcmp(json_str_or_empty(a, "targetRef", "uid"), json_str_or_empty(b, "targetRef", "uid"));
}

static void sort_addresses(json_t *offer, const char *name)
{
    json_t *addresses = json_object_get(offer, name);
    size_t n = json_array_size(addresses);
    if (n == 0)
        return;
    mem_auto json_t **sorted = mem_calloc(n, sizeof(json_t *));
    for (size_t i = 0; i < n; i++)
        sorted[i] = json_array_get(addresses, i);
    qsort(sorted, n, sizeof(json_t *), compare_address);
    json_t *out = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append(out, sorted[i]);
    json_object_set_new(offer, name, out);
}

static json_t *address_of(const json_t *service, const json_t *pod, enum ip_family family)
{
    json_t *address = json_pack("{ss}", "ip", network_pod_ip(pod, family));
    const char *hostname = endpoints_hostname(service, pod);
    if (hostname)
        json_set_str(address, "hostname", hostname);
    const char *node = json_str(pod, "spec", "nodeName");
    if (node)
        json_set_str(address, "nodeName", node);
    json_object_set_new(address, "targetRef", endpoints_target(pod));
    return address;
}

/* What offers one port: {port, key, addresses, notReadyAddresses}, made when there is none yet. */
static json_t *offer_of(json_t *offers, json_t *by_port, json_t *port)
{
    buf_auto struct buf key = BUF_INIT;
    json_dump_buf(&key, port);
    json_t *offer = json_object_get(by_port, buf_str(&key));
    if (offer)
        return offer;
    offer = json_pack("{sO ss}", "port", port, "key", buf_str(&key));
    json_object_set(by_port, buf_str(&key), offer);
    json_array_append_new(offers, offer);
    return offer;
}

static json_t *make_offers(const json_t *service, const json_t *pods)
{
    bool publish = json_bool_at(service, "spec", "publishNotReadyAddresses");
    bool headless = !strcmp(json_str_or_empty(service, "spec", "clusterIP"), "None");
    bool portless = headless && json_array_size(json_at(service, "spec", "ports")) == 0;
    enum ip_family families[IP_FAMILIES]; /* Endpoints have the first one only */
    network_service_families(families, service);
    json_t *offers = json_array();
    json_auto_t *by_port = json_object();
    size_t i, k;
    json_t *pod, *port;
    json_array_foreach(pods, i, pod)
    {
        if (!endpoints_has_pod(pod, families[0], publish))
            continue;
        json_auto_t *ports = endpoints_ports(service, pod);
        if (portless)
            json_array_append_new(ports, json_null());
        json_auto_t *address = address_of(service, pod, families[0]);
        const char *list = publish || kube_pod_ready(pod) ? "addresses" : "notReadyAddresses";
        json_array_foreach(ports, k, port)
            json_array_append(json_array_ensure(offer_of(offers, by_port, port), list), address);
    }
    json_array_foreach(offers, i, port)
    {
        sort_addresses(port, "addresses");
        sort_addresses(port, "notReadyAddresses");
    }
    return offers;
}

static int compare_offers(const void *x, const void *y)
{
    return strcmp(json_str_or_empty(*(json_t *const *)x, "key"),
                  json_str_or_empty(*(json_t *const *)y, "key"));
}

/* The subset that has just the addresses of an offer, made when there is none. */
static json_t *subset_for(json_t *subsets, const json_t *offer)
{
    static const char *const lists[] = {"addresses", "notReadyAddresses"};
    size_t i;
    json_t *subset;
    json_array_foreach(subsets, i, subset)
    {
        if (kube_equal(json_object_get(subset, lists[0]), json_object_get(offer, lists[0])) &&
            kube_equal(json_object_get(subset, lists[1]), json_object_get(offer, lists[1])))
            return subset;
    }
    subset = json_object();
    for (i = 0; i < 2; i++) {
        if (json_object_get(offer, lists[i]))
            json_object_set(subset, lists[i], json_object_get(offer, lists[i]));
    }
    json_array_append_new(subsets, subset);
    return subset;
}

/* Ports that the same addresses offer are one subset. The order does not depend on that of the pods. */
static json_t *subsets_of(const json_t *service, const json_t *pods)
{
    json_auto_t *offers = make_offers(service, pods);
    size_t n = json_array_size(offers);
    mem_auto json_t **sorted = mem_calloc(n, sizeof(json_t *));
    for (size_t i = 0; i < n; i++)
        sorted[i] = json_array_get(offers, i);
    if (n)
        qsort(sorted, n, sizeof(json_t *), compare_offers);
    json_t *subsets = json_array();
    for (size_t i = 0; i < n; i++) {
        json_t *subset = subset_for(subsets, sorted[i]), *port = json_object_get(sorted[i], "port");
        if (!json_is_null(port))
            json_array_append(json_array_ensure(subset, "ports"), port);
    }
    return subsets;
}

/* Keeps room addresses of all subsets; returns how many there are then. */
static size_t limit_addresses(json_t *subsets, const char *name, size_t room, bool *truncated)
{
    size_t kept = 0, i;
    json_t *subset;
    json_array_foreach(subsets, i, subset)
    {
        json_t *addresses = json_object_get(subset, name);
        while (json_array_size(addresses) > room - kept) {
            json_array_remove(addresses, json_array_size(addresses) - 1);
            *truncated = true;
        }
        kept += json_array_size(addresses);
        if (json_array_size(addresses) == 0)
            json_object_del(subset, name);
    }
    return kept;
}

/* Those that are not ready go first. */
static bool limit_subsets(json_t *subsets)
{
    bool truncated = false;
    size_t ready = limit_addresses(subsets, "addresses", ENDPOINTS_MAX, &truncated);
    limit_addresses(subsets, "notReadyAddresses", ENDPOINTS_MAX - ready, &truncated);
    return truncated;
}

json_t *endpoints_object(const json_t *service, const json_t *pods, const json_t *old)
{
    json_t *object = old ? json_deep_copy(old) : NULL;
    if (!object)
        object = json_pack("{ss ss s{ss ss}}", "apiVersion", "v1", "kind", "Endpoints", "metadata", "name",
                           kube_name(service), "namespace", kube_namespace(service));
    json_t *labels = endpoints_labels(service);
    json_set_str(labels, LABEL_MANAGED_BY, "endpoint-controller");
    json_object_set_new(json_object_get(object, "metadata"), "labels", labels);
    json_t *subsets = subsets_of(service, pods);
    json_t *metadata = json_object_get(object, "metadata");
    if (limit_subsets(subsets))
        json_set_str(json_object_ensure(metadata, "annotations"), ANNOTATION_OVER, "truncated");
    else
        json_object_del(json_object_get(metadata, "annotations"), ANNOTATION_OVER);
    if (json_array_size(subsets))
        json_object_set(object, "subsets", subsets);
    else
        json_object_del(object, "subsets");
    json_decref(subsets);
    return object;
}
