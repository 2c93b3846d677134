/* See records.h. */
#include "dns/records.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "dns/name.h"
#include "dns/resolver.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define SCHEMA_VERSION "1.1.0"
#define OWN_SERVICE "kube-dns.kube-system.svc." CLUSTER_DOMAIN "."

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

static void add_address(json_t *records, const char *name, const char *ip)
{
    struct ip address;
    char record[64];
    if (!ip_parse(&address, ip))
        return;
    snprintf(record, sizeof(record), "%s %s", address.family == IP_V4 ? "A" : "AAAA", ip);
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

/* "_http._tcp." of a port; false for one without a name. */
static bool port_prefix(char out[96], const json_t *port)
{
    const char *name = json_str_or_empty(port, "name"), *protocol = json_str_or_empty(port, "protocol");
    int n = snprintf(out, 96, "_%s._%s.", name, *protocol ? protocol : "tcp");
    for (char *p = out; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return *name && n < 96;
}

/* ---- Services ---- */

static void add_service_ports(json_t *records, const json_t *service, const char *name, bool headless)
{
    size_t i;
    json_t *port;
    char prefix[96];
    json_array_foreach(json_at(service, "spec", "ports"), i, port)
    {
        if (!port_prefix(prefix, port))
            continue;
        mem_auto char *full = mem_printf("%s%s", prefix, name);
        mem_auto char *record =
            mem_printf("SRV 0 100 %lld %s.", (long long)json_int_or(0, port, "port"), name);
        add(records, full, headless ? RECORDS_ENDPOINTS : record);
        if (!headless)
            add_parent(records, full);
    }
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
        mem_printf("%s.%s.svc." CLUSTER_DOMAIN, kube_name(service), kube_namespace(service));
    json_t *records = json_object(), *ip;
    size_t i;
    add_parent(records, name);
    if (!strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName")) {
        mem_auto char *alias = mem_printf("CNAME %s.", json_str_or_empty(service, "spec", "externalName"));
        add(records, name, alias);
        return records;
    }
    json_auto_t *ips = cluster_ips(service);
    json_array_foreach(ips, i, ip)
    {
        add_address(records, name, json_or_empty_(ip));
        add_reverse(records, json_or_empty_(ip), name);
    }
    if (json_array_size(ips) == 0)
        add(records, name, RECORDS_ENDPOINTS);
    add_service_ports(records, service, name, json_array_size(ips) == 0);
    return records;
}

/* ---- endpoints ---- */

/* What an endpoint is called below its Service: its pod's hostname, else its address with dashes. */
static void endpoint_name(char out[NAME_MAX_SIZE], const json_t *endpoint, const char *ip,
                          const char *service)
{
    const char *hostname = json_str_or_empty(endpoint, "hostname");
    snprintf(out, NAME_MAX_SIZE, "%.63s.%.190s", *hostname ? hostname : ip, service);
    for (char *p = out; !*hostname && p < out + strlen(ip); p++)
        *p = *p == '.' || *p == ':' ? '-' : *p;
}

static void add_endpoint_ports(json_t *records, const json_t *slice, const char *service, const char *host)
{
    size_t i;
    json_t *port;
    char prefix[96];
    json_array_foreach(json_object_get(slice, "ports"), i, port)
    {
        if (!port_prefix(prefix, port))
            continue;
        mem_auto char *name = mem_printf(RECORDS_ENDPOINTS "%s%s", prefix, service);
        mem_auto char *record =
            mem_printf("SRV 0 100 %lld %s.", (long long)json_int_or(0, port, "port"), host);
        add(records, name, record);
        add_parent(records, name);
    }
}

json_t *records_of_slice(const json_t *slice)
{
    const char *label = kube_label(slice, "kubernetes.io/service-name");
    json_t *records = json_object(), *endpoint;
    size_t i;
    if (!label)
        return records;
    mem_auto char *service = mem_printf("%s.%s.svc." CLUSTER_DOMAIN, label, kube_namespace(slice));
    mem_auto char *all = mem_printf(RECORDS_ENDPOINTS "%s", service);
    json_array_foreach(json_object_get(slice, "endpoints"), i, endpoint)
    {
        char host[NAME_MAX_SIZE];
        /* All addresses of an endpoint are the same endpoint. Unknown counts as ready. */
        const char *ip = json_string_value(json_array_get(json_object_get(endpoint, "addresses"), 0));
        if (!ip || json_is_false(json_at(endpoint, "conditions", "ready")))
            continue;
        endpoint_name(host, endpoint, ip, service);
        add_address(records, all, ip);
        add_address(records, host, ip);
        add_reverse(records, ip, host);
        add_endpoint_ports(records, slice, service, host);
    }
    return records;
}

/* ---- pods, and the zone itself ---- */

json_t *records_of_pod(const json_t *pod)
{
    json_t *records = json_object(), *item;
    size_t i;
    json_array_foreach(kube_pod_terminal(pod) ? NULL : json_at(pod, "status", "podIPs"), i, item)
    {
        const char *ip = json_str_or_empty(item, "ip");
        mem_auto char *name = mem_printf("%s.%s.pod." CLUSTER_DOMAIN, ip, kube_namespace(pod));
        for (char *p = name; p < name + strlen(ip); p++)
            *p = *p == '.' || *p == ':' ? '-' : *p;
        add_address(records, name, ip);
        add_parent(records, name);
    }
    return records;
}

json_t *records_of_zone(void)
{
    json_t *records = json_object();
    add(records, CLUSTER_DOMAIN, "SOA " OWN_SERVICE " hostmaster." CLUSTER_DOMAIN ". 1 7200 1800 86400 5");
    add(records, CLUSTER_DOMAIN, "NS " OWN_SERVICE);
    add(records, "dns-version." CLUSTER_DOMAIN, "TXT \"" SCHEMA_VERSION "\"");
    add(records, "svc." CLUSTER_DOMAIN, NULL);
    add(records, "pod." CLUSTER_DOMAIN, NULL);
    return records;
}
