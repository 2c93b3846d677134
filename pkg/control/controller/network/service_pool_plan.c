/* See service_pool_plan.h. */
#include "controller/network/service_pool_plan.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"
#include "helpers/network.h"

#include <stdio.h>
#include <string.h>

#define SHARERS_MAX 32 /* Services at one address */
#define OF_A_NODE "the address of a node"

struct plan {
    struct address_pools pools;
    json_t *reserved; /* address to what it is */
    json_t *users;    /* address to the array of the Services that have it */
};

/* What one Service asks for, and gets. An address that is missing has no bits. */
struct request {
    json_t *service;
    const char *pool; /* NULL: any */
    enum ip_family families[IP_FAMILIES];
    size_t family_count; /* 0: the request is invalid */
    struct ip wanted[IP_FAMILIES], assigned[IP_FAMILIES];
    struct buf failure;
};

#define FAIL(request, ...) \
    ((request)->failure.len ? (void)0 : (void)buf_printf(&(request)->failure, __VA_ARGS__))

/* Under its current prefix or its former one. NULL: there is none, or it is blank. */
static const char *metallb_annotation(const json_t *service, const char *name)
{
    mem_auto char *current = mem_printf("metallb.io/%s", name);
    mem_auto char *former = mem_printf("metallb.universe.tf/%s", name);
    const char *value = kube_annotation(service, current) ?: kube_annotation(service, former);
    return value && *value ? value : NULL;
}

static json_t *ingresses_of(const json_t *service)
{
    return json_at(service, "status", "loadBalancer", "ingress");
}

/* ---- addresses that are not free ---- */

static void reserve(const struct plan *plan, const char *address, const char *use)
{
    char text[IP_TEXT_MAX];
    struct ip ip;
    if (ip_parse_lenient(&ip, address))
        json_set_str(plan->reserved, ip_print(text, &ip), use);
}

/* Nodes that run no pods have no Node, but are endpoints of the API. */
static void gather_reserved(const struct plan *plan, const struct service_lb_view *view)
{
    json_auto_t *vips = cluster_addresses_vips(view->addresses);
    json_t *object, *item;
    size_t i, k;
    json_array_foreach(view->services, i, object)
    {
        json_array_foreach(service_lb_is_foreign(object) ? ingresses_of(object) : NULL, k, item)
            reserve(plan, json_str(item, "ip"), "assigned by another load balancer");
    }
    json_array_foreach(vips, i, item) reserve(plan, json_string_value(item), "the cluster's virtual IP");
    json_array_foreach(view->api_slices, i, object)
    {
        json_array_foreach(json_at(object, "endpoints"), k, item)
            reserve(plan, json_string_value(json_array_get(json_at(item, "addresses"), 0)), OF_A_NODE);
    }
    json_array_foreach(view->nodes, i, object)
    {
        json_array_foreach(json_at(object, "status", "addresses"), k, item)
            reserve(plan, json_str(item, "address"), OF_A_NODE);
    }
}

static bool have_common_port(const json_t *a, const json_t *b)
{
    json_auto_t *ports = json_object();
    char key[SERVICE_LB_PORT_KEY_MAX];
    json_t *port;
    size_t i;
    json_array_foreach(json_at(a, "spec", "ports"), i, port)
        json_object_set_new(ports, service_lb_port_key(key, port, "port"), json_true());
    json_array_foreach(json_at(b, "spec", "ports"), i, port)
    {
        if (json_object_get(ports, service_lb_port_key(key, port, "port")))
            return true;
    }
    return false;
}

/* A sharing key is no secret, so it counts only within a namespace. */
static const char *why_not_shared(const json_t *a, const json_t *b)
{
    const char *key = metallb_annotation(a, "allow-shared-ip");
    if (strcmp(kube_namespace(a), kube_namespace(b)) != 0)
        return "in use in another namespace";
    if (!key || strcmp(key, metallb_annotation(b, "allow-shared-ip") ?: "") != 0)
        return "in use by a Service without the same metallb.io/allow-shared-ip";
    if ((service_lb_needs_slices(a) || service_lb_needs_slices(b)) &&
        !kube_equal(json_at(a, "spec", "selector"), json_at(b, "spec", "selector")))
        return "in use by a Service with another selector, which externalTrafficPolicy Local does not allow";
    return have_common_port(a, b) ? "in use by a Service with one of the same ports" : NULL;
}

/* Assigns an address, or returns what it is instead of free. */
static const char *assign(const struct plan *plan, struct request *r, const struct ip *address)
{
    char text[IP_TEXT_MAX];
    const json_t *users = json_object_get(plan->users, ip_print(text, address));
    const char *why = json_str(plan->reserved, text);
    if (!why && (!address_pools_have(&plan->pools, r->pool, address) || !cluster_address_can_float(address)))
        why = r->pool ? "not in the requested pool" : "not in any pool";
    if (!why && !users && json_object_size(plan->users) >= ADDRESS_POOL_ASSIGNED_MAX)
        why = "beyond the number of addresses that a cluster can have in use";
    if (!why && json_array_size(users) == SHARERS_MAX)
        why = "shared by too many Services";
    for (size_t i = 0; !why && i < json_array_size(users); i++)
        why = why_not_shared(r->service, json_array_get(users, i));
    if (why)
        return why;
    json_array_append(json_array_ensure(plan->users, text), r->service);
    r->assigned[address->family] = *address;
    return NULL;
}

/* ---- what a Service asks for ---- */

static bool has_range(const struct plan *plan, const char *pool, enum ip_family family)
{
    for (size_t i = 0; i < plan->pools.count; i++)
        if (plan->pools.ranges[i].first.family == family &&
            (!pool || !strcmp(pool, plan->pools.ranges[i].pool)))
            return true;
    return false;
}

static bool asks_for_nodes(const struct plan *plan, const json_t *service)
{
    char text[IP_TEXT_MAX];
    struct ip ip;
    return kube_label(service, NETWORK_NODE_POOL) ||
           (ip_parse_lenient(&ip, json_str(service, "spec", "loadBalancerIP")) &&
            !strcmp(json_str_or_empty(plan->reserved, ip_print(text, &ip)), OF_A_NODE));
}

static void read_wanted(struct request *r, const char *list)
{
    json_auto_t *items = network_split(list);
    struct ip ip;
    for (size_t i = 0; i < json_array_size(items) && !r->failure.len; i++) {
        if (!ip_parse_lenient(&ip, json_string_value(json_array_get(items, i))) || r->wanted[ip.family].bits)
            FAIL(r, "it must ask for one IP address, or for one of each IP family");
        else if (!network_service_ip(r->service, ip.family))
            FAIL(r, "it asks for an %s address, and does not have that IP family", ip_family_name(ip.family));
        else
            r->wanted[ip.family] = ip;
    }
}

/* False: the Service uses no pool. */
static bool read_request(struct request *r, const struct plan *plan, json_t *service)
{
    const char *field = json_str_or_empty(service, "spec", "loadBalancerIP");
    const char *annotated = metallb_annotation(service, "loadBalancerIPs");
    enum ip_family families[IP_FAMILIES];
    if (!plan->pools.count || asks_for_nodes(plan, service))
        return false;
    *r = (struct request){service, .pool = metallb_annotation(service, "address-pool"), .failure = BUF_INIT};
    if (annotated && *field)
        FAIL(r, "it has both spec.loadBalancerIP and metallb.io/loadBalancerIPs: remove one");
    read_wanted(r, annotated ?: field);
    for (size_t i = 0, count = network_service_families(families, service); i < count && !r->failure.len; i++)
        if (r->wanted[families[i]].bits || has_range(plan, r->pool, families[i]))
            r->families[r->family_count++] = families[i];
    if (!r->family_count && r->pool)
        FAIL(r, "metallb.io/address-pool names no pool with addresses of its IP families");
    return r->family_count || r->failure.len;
}

/* ---- the three rounds ---- */

static void keep(const struct plan *plan, struct request *r, enum ip_family family)
{
    const struct ip *wanted = &r->wanted[family];
    struct ip ip;
    json_t *entry;
    size_t i;
    json_array_foreach(kube_condition(r->service, ADDRESS_POOL_CONDITION) ? ingresses_of(r->service) : NULL,
                       i, entry)
    {
        if (ip_parse(&ip, json_str(entry, "ip")) && ip.family == family &&
            (!wanted->bits || !memcmp(&ip, wanted, sizeof(ip))) && !assign(plan, r, &ip))
            return;
    }
}

static void grant(const struct plan *plan, struct request *r, enum ip_family family)
{
    char text[IP_TEXT_MAX];
    const char *why = r->wanted[family].bits ? assign(plan, r, &r->wanted[family]) : NULL;
    if (why)
        FAIL(r, "%s is %s", ip_print(text, &r->wanted[family]), why);
}

static void increment(struct ip *address)
{
    for (int i = address->bits / 8 - 1; i >= 0 && !++address->bytes[i];)
        i--;
}

/* Most often that of a subnet itself, or its broadcast address. */
static bool is_avoided(const struct ip *address)
{
    uint8_t last = address->bytes[address->bits / 8 - 1];
    return !last || (address->family == IP_V4 && last == UINT8_MAX);
}

/* No more addresses can be taken than are reserved or in use, which bounds the search in a large range. */
static bool choose_in(const struct plan *plan, struct request *r, const struct address_range *range)
{
    size_t tries = json_object_size(plan->reserved) + json_object_size(plan->users) + 1;
    for (struct ip ip = range->first; tries && address_range_has(range, &ip); increment(&ip)) {
        if (is_avoided(&ip))
            continue;
        if (!assign(plan, r, &ip))
            return true;
        tries--;
    }
    return false;
}

static bool share(const struct plan *plan, struct request *r, enum ip_family family)
{
    const char *address;
    json_t *users;
    struct ip ip;
    json_object_foreach(metallb_annotation(r->service, "allow-shared-ip") ? plan->users : NULL, address,
                        users)
    {
        if (ip_parse(&ip, address) && ip.family == family && !assign(plan, r, &ip))
            return true;
    }
    return false;
}

static void choose(const struct plan *plan, struct request *r, enum ip_family family)
{
    if (r->wanted[family].bits || share(plan, r, family))
        return;
    if (json_object_size(plan->users) >= ADDRESS_POOL_ASSIGNED_MAX) {
        FAIL(r, "the cluster has %d addresses in use, which is the limit", ADDRESS_POOL_ASSIGNED_MAX);
        return;
    }
    for (const struct address_range *range = plan->pools.ranges;
         range < plan->pools.ranges + plan->pools.count; range++)
        if (range->first.family == family && (!r->pool || !strcmp(r->pool, range->pool)) &&
            choose_in(plan, r, range))
            return;
    FAIL(r, "no %s address of the pool is free", ip_family_name(family));
}

/* ---- the status ---- */

static void write_status(const struct request *r, int64_t now_us)
{
    struct condition condition = {ADDRESS_POOL_CONDITION, true, SERVICE_POOL_ASSIGNED,
                                  "it has its addresses from the pool"};
    json_t *ingresses = json_array();
    char text[IP_TEXT_MAX];
    for (size_t i = 0; i < r->family_count; i++)
        if (r->assigned[r->families[i]].bits)
            json_array_append_new(ingresses,
                                  json_pack("{ss ss so}", "ip", ip_print(text, &r->assigned[r->families[i]]),
                                            "ipMode", "VIP", "ports", service_lb_status_ports(r->service)));
    if (r->failure.len)
        condition =
            (struct condition){ADDRESS_POOL_CONDITION, false, "AllocationFailed", buf_str(&r->failure)};
    condition_remove(r->service, NETWORK_BALANCED);
    condition_set(r->service, &condition, now_us);
    json_object_set_new(json_at(r->service, "status"), "loadBalancer",
                        json_pack("{so}", "ingress", ingresses));
}

void service_pool_plan(const struct service_lb_view *view, json_t *services)
{
    static void (*const rounds[])(const struct plan *, struct request *, enum ip_family) = {keep, grant,
                                                                                            choose};
    json_auto_t *reserved = json_object(), *users = json_object();
    struct plan plan = {.reserved = reserved, .users = users};
    mem_auto struct request *requests = mem_calloc(json_array_size(services) + 1, sizeof(*requests));
    struct request *end = requests;
    json_t *service;
    size_t i;
    address_pools_read(&plan.pools, view->addresses);
    if (plan.pools.count)
        gather_reserved(&plan, view);
    json_array_foreach(services, i, service)
    {
        if (read_request(end, &plan, service)) {
            end++;
        } else if (kube_condition(service, ADDRESS_POOL_CONDITION)) {
            condition_remove(service, ADDRESS_POOL_CONDITION);
            json_object_del(json_at(service, "status", "loadBalancer"), "ingress");
        }
    }
    for (size_t round = 0; round < sizeof(rounds) / sizeof(*rounds); round++)
        for (struct request *r = requests; r < end; r++)
            for (size_t k = 0; k < r->family_count; k++)
                if (!r->assigned[r->families[k]].bits)
                    rounds[round](&plan, r, r->families[k]);
    for (struct request *r = requests; r < end; r++) {
        write_status(r, view->now_us);
        buf_free(&r->failure);
    }
}
