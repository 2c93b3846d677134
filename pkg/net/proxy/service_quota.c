/* See service_quota.h. */
#include "proxy/service_quota.h"

#include "base/mem.h"
#include "codec/json.h"

#include <inttypes.h>
#include <string.h>

#define PORT_COST 5     /* its chains */
#define RULE_COST 2     /* a source range */
#define SET_COST 25     /* of endpoints, or of clients: the kernel compares each new one with all others */
#define ROUTE_COST 20   /* a port's rules in the routing policy (host_endpoints.h) */
#define HEALTH_COST 250 /* a listener and its thread */

struct request {
    const char *name;
    json_t *service;
    int64_t cost;
};

static int64_t count_of(const json_t *fact, const char *member)
{
    return (int64_t)json_array_size(json_object_get(fact, member));
}

static int64_t cost_of(const json_t *service, json_t *slices)
{
    int64_t endpoints = 0, routes = 0;
    const char *key;
    json_t *slice;
    json_object_foreach(slices, key, slice)
    {
        endpoints += count_of(slice, "endpoints") ?: 1;
        routes += json_bool_at(service, "hosts") ? (int64_t)json_object_size(json_at(slice, "ports")) : 0;
    }
    int64_t families = !!proxy_model_ip(service, "ips", IP_V4) + !!proxy_model_ip(service, "ips", IP_V6);
    int64_t choices = 1 + json_bool_at(service, "localIn") + json_bool_at(service, "localOut");
    int64_t sets = (endpoints > 1 ? choices : 0) + (json_int_or(0, service, "affinity") ? endpoints : 0);
    int64_t of_port = PORT_COST * families * (choices + json_bool_at(service, "keeps")) +
                      endpoints * choices + sets * SET_COST + count_of(service, "outer") +
                      count_of(service, "balancer") + count_of(service, "sources") * RULE_COST;
    return json_int_or(0, service, "portCount") * of_port + routes * ROUTE_COST +
           (json_int_or(0, service, "health") ? HEALTH_COST : 0);
}

/* The same order on every node. Of equal Services the older one keeps its rules. */
static int compare_requests(const void *left, const void *right)
{
    const struct request *a = left, *b = right;
    if (a->cost != b->cost)
        return a->cost < b->cost ? -1 : 1;
    int64_t later = json_int_or(0, a->service, "created") - json_int_or(0, b->service, "created");
    return !later ? strcmp(a->name, b->name) : later < 0 ? -1 : 1;
}

/* Why a request is refused, as a new text; NULL: it is admitted, and counted. used: by namespace. */
static json_t *admit(json_t *used, int64_t *total, const struct request *r)
{
    mem_auto char *namespace = mem_strndup(r->name, strcspn(r->name, "/"));
    int64_t own = json_int_or(0, used, namespace) + r->cost;
    bool by_namespace = own > SERVICE_QUOTA_NAMESPACE;
    if (by_namespace || *total + r->cost > SERVICE_QUOTA_NODE)
        return json_sprintf("this Service is not served: its ports times its addresses, source ranges and "
                            "endpoints need %" PRId64 " rules, and the Services of %s may have %d together. "
                            "Make it smaller, or delete others",
                            r->cost, by_namespace ? "a namespace" : "all namespaces",
                            by_namespace ? SERVICE_QUOTA_NAMESPACE : SERVICE_QUOTA_NODE);
    json_set_int(used, namespace, own);
    *total += r->cost;
    return NULL;
}

/* A new object: the names of those that do not fit, each with the reason. */
static json_t *find_refused(struct request *requests, size_t count)
{
    json_auto_t *used = json_object();
    json_t *refused = json_object();
    int64_t total = 0;
    qsort(requests, count, sizeof(*requests), compare_requests);
    for (size_t i = 0; i < count; i++) {
        json_t *why = strcmp(requests[i].name, PROXY_MODEL_API) ? admit(used, &total, &requests[i]) : NULL;
        if (why)
            json_object_set_new(refused, requests[i].name, why);
    }
    return refused;
}

void service_quota_follow(struct proxy_model *m)
{
    if (json_object_size(m->stale_services) == 0)
        return;
    mem_auto struct request *requests = mem_calloc(json_object_size(m->services) + 1, sizeof(*requests));
    size_t count = 0;
    int64_t total = 0;
    const char *name;
    json_t *service;
    json_object_foreach(m->services, name, service)
    {
        requests[count] = (struct request){name, service, cost_of(service, json_object_get(m->slices, name))};
        total += requests[count++].cost;
    }
    json_decref(m->refused);
    m->refused = total > SERVICE_QUOTA_NAMESPACE ? find_refused(requests, count) : json_object();
    json_object_foreach(m->services, name, service)
    {
        if (proxy_model_pack_ports(service, json_object_get(m->refused, name) != NULL))
            json_object_set_new(m->stale_services, name, json_true());
    }
}
