/* See records.h. */
#include "dns/records.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "dns/name.h"
#include "dns/resolver.h"
#include "helpers/network.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define SCHEMA_VERSION "1.1.0"
#define OWN_SERVICE "kube-dns.kube-system.svc"

/* Adds a record to a name; NULL: the name is there without one. */
static void add(json_t *records, const char *name, const char *record)
{
    json_t *list = json_array_ensure(records, name);
    if (record)
        json_array_append_new(list, json_string(record));
}

/* A name that has others below it is there, too. */
static void add_parent(json_t *records, const char *name)
{
    const char *dot = strchr(name, '.');
    if (dot)
        add(records, dot + 1, NULL);
}

/* The one spelling of an address; false: it is none. */
static bool clean_address(char out[IP_TEXT_MAX], const char *text)
{
    struct ip address;
    return ip_parse_lenient(&address, text) && ip_print(out, &address);
}

/* An address as a label: "10-42-0-5". Returns out. */
static char *dashed(char out[IP_TEXT_MAX], const char *ip)
{
    snprintf(out, IP_TEXT_MAX, "%s", ip);
    for (char *p = out; *p; p++)
        *p = *p == '.' || *p == ':' ? '-' : *p;
    return out;
}

static void add_address(json_t *records, const char *name, const char *ip)
{
    char record[64];
    snprintf(record, sizeof(record), "%s %s", ip_family_of(ip) == IP_V4 ? "A" : "AAAA", ip);
    add(records, name, record);
}

static void add_reverse(json_t *records, const char *ip, const char *name)
{
    struct ip address;
    char reverse[NAME_MAX_SIZE];
    if (!ip_parse(&address, ip))
        return;
    name_of_address(reverse, &address);
    mem_auto char *record = mem_printf("PTR %s.", name);
    add(records, reverse, record);
}

/* Those with a name and a number. */
static void add_ports(json_t *records, const char *service, const json_t *ports)
{
    mem_auto char *key = mem_printf(RECORDS_PORTS "%s", service);
    json_t *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        const char *name = json_str_or_empty(port, "name"), *protocol = json_str_or_empty(port, "protocol");
        int number = (int)json_int_or(0, port, "port");
        mem_auto char *text = mem_printf("_%s._%s %d", name, *protocol ? protocol : "tcp", number);
        for (char *p = text; *p; p++)
            *p = (char)tolower((unsigned char)*p);
        if (*name && number)
            add(records, key, text);
    }
}

static void add_target(json_t *records, const char *service, const char *target)
{
    mem_auto char *key = mem_printf(RECORDS_TARGETS "%s", service);
    add(records, key, target);
}

/* ---- Services ---- */

/* The API admits the name with a final dot, and without. */
static void add_alias(json_t *records, const char *name, const char *target)
{
    size_t len = strlen(target);
    mem_auto char *alias = mem_printf("CNAME %s%s", target, len && target[len - 1] == '.' ? "" : ".");
    add(records, name, alias);
}

/* The addresses of a Service: none of a headless one. */
static json_t *cluster_ips(const json_t *service)
{
    const char *first = json_str_or_empty(service, "spec", "clusterIP");
    json_t *all = json_at(service, "spec", "clusterIPs");
    if (!*first || !strcmp(first, "None"))
        return json_array();
    return json_array_size(all) ? json_incref(all) : json_pack("[s]", first);
}

json_t *records_of_service(const json_t *service)
{
    mem_auto char *name =
        mem_printf("%s.%s.svc.%s", kube_name(service), kube_namespace(service), resolver_cluster_domain());
    json_t *records = json_object(), *ip;
    size_t i;
    add_parent(records, name);
    if (!strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName")) {
        add_alias(records, name, json_str_or_empty(service, "spec", "externalName"));
        return records;
    }
    json_auto_t *ips = cluster_ips(service);
    json_array_foreach(ips, i, ip)
    {
        char clean[IP_TEXT_MAX];
        if (!clean_address(clean, json_string_value(ip)))
            continue;
        add_address(records, name, clean);
        add_reverse(records, clean, name);
    }
    if (json_array_size(ips) == 0) {
        add(records, name, RECORDS_ENDPOINTS);
        return records;
    }
    add_ports(records, name, json_at(service, "spec", "ports"));
    add_target(records, name, name);
    return records;
}

/* ---- endpoints ---- */

json_t *records_of_slice(const json_t *slice)
{
    const char *label = kube_label(slice, "kubernetes.io/service-name");
    json_t *records = json_object(), *endpoint;
    size_t i;
    if (!label)
        return records;
    mem_auto char *service =
        mem_printf("%s.%s.svc.%s", label, kube_namespace(slice), resolver_cluster_domain());
    mem_auto char *all = mem_printf(RECORDS_ENDPOINTS "%s", service);
    json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
    {
        char ip[IP_TEXT_MAX], by_address[IP_TEXT_MAX];
        /* All addresses of an endpoint are the same endpoint. Unknown counts as ready. */
        if (!clean_address(ip, json_string_value(json_array_get(json_at(endpoint, "addresses"), 0))) ||
            json_is_false(json_at(endpoint, "conditions", "ready")))
            continue;
        const char *hostname = json_str_or_empty(endpoint, "hostname");
        mem_auto char *host =
            mem_printf("%.63s.%.190s", *hostname ? hostname : dashed(by_address, ip), service);
        add_address(records, all, ip);
        add_address(records, host, ip);
        add_reverse(records, ip, host);
        add_target(records, all, host);
    }
    if (json_object_size(records))
        add_ports(records, all, json_object_get(slice, "ports"));
    return records;
}

/* ---- nodes ---- */

static void add_node_name(json_t *records, const json_t *addresses, const char *text)
{
    char name[NAME_MAX_SIZE], key[NAME_MAX_SIZE + 1], ip[IP_TEXT_MAX], reverse[NAME_MAX_SIZE];
    const json_t *item;
    struct ip address;
    size_t i;
    if (!name_parse(name, text) || !*name)
        return;
    mem_auto char *pointer = mem_printf("PTR %s.", name);
    json_array_foreach(addresses, i, item)
    {
        if (strcmp(json_str_or_empty(item, "type"), "InternalIP") != 0 ||
            !ip_parse_lenient(&address, json_str(item, "address")))
            continue;
        snprintf(key, sizeof(key), RECORDS_NODE "%s", name);
        add_address(records, key, ip_print(ip, &address));
        name_of_address(reverse, &address);
        snprintf(key, sizeof(key), RECORDS_NODE "%s", reverse);
        add(records, key, pointer);
    }
}

static void add_ingress(json_t *records, const json_t *node)
{
    char ip[IP_TEXT_MAX];
    const json_t *item;
    size_t i;
    if (!kube_annotation(node, NETWORK_INGRESS_PORTS) ||
        strcmp(kube_condition_status(node, "Ready"), "True") != 0)
        return;
    json_array_foreach(json_at(node, "status", "addresses"), i, item)
    {
        if (!strcmp(json_str_or_empty(item, "type"), "InternalIP") &&
            clean_address(ip, json_str(item, "address")))
            add_address(records, RECORDS_INGRESS, ip);
    }
}

json_t *records_of_node(const json_t *node)
{
    const json_t *addresses = json_at(node, "status", "addresses"), *item;
    json_t *records = json_object();
    size_t i;
    if (!node_is_agent(node)) /* others may not reach it */
        add_ingress(records, node);
    if (node_is_agent(node) && strchr(kube_name(node), '.')) /* it could have chosen the name of any host */
        return records;
    add_node_name(records, addresses, kube_name(node));
    json_array_foreach(addresses, i, item)
    {
        if (!strcmp(json_str_or_empty(item, "type"), "Hostname")) {
            add_node_name(records, addresses, json_str_or_empty(item, "address"));
            break;
        }
    }
    return records;
}

/* ---- pods, and the zone itself ---- */

static void add_pod_address(json_t *records, const json_t *pod, const char *text)
{
    char ip[IP_TEXT_MAX], label[IP_TEXT_MAX];
    if (kube_pod_terminal(pod) || !clean_address(ip, text))
        return;
    mem_auto char *name =
        mem_printf("%s.%s.pod.%s", dashed(label, ip), kube_namespace(pod), resolver_cluster_domain());
    add_address(records, name, ip);
    add_parent(records, name);
}

json_t *records_of_pod(const json_t *pod)
{
    json_t *records = json_object();
    for (enum ip_family family = 0; family < IP_FAMILIES; family++)
        add_pod_address(records, pod, network_pod_ip(pod, family));
    return records;
}

json_t *records_of_zone(void)
{
    json_t *records = json_object();
    const char *domain = resolver_cluster_domain();
    mem_auto char *soa =
        mem_printf("SOA " OWN_SERVICE ".%s. hostmaster.%s. 1 7200 1800 86400 5", domain, domain);
    mem_auto char *ns = mem_printf("NS " OWN_SERVICE ".%s.", domain);
    mem_auto char *version = mem_printf("dns-version.%s", domain);
    mem_auto char *services = mem_printf("svc.%s", domain), *pods = mem_printf("pod.%s", domain);
    add(records, domain, soa);
    add(records, domain, ns);
    add(records, version, "TXT \"" SCHEMA_VERSION "\"");
    add(records, services, NULL);
    add(records, pods, NULL);
    return records;
}
