/* The backends of a plan: Services' ports, and the pods behind them. See plan_internal.h. */
#include "ingress/plan_internal.h"

#include "base/ip.h"
#include "base/mem.h"
#include "helpers/sleep.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/nginx.h"

/* Each is there twice in haproxy, once for either version of HTTP. */
#define BACKEND_BYTES (24 << 10)
#define SERVER_BYTES (12 << 10)
#define TLS_SERVER_BYTES (40 << 10)

/* What a backend of an Ingress refers to, as far as it is there. */
struct target {
    const json_t *service, *index, *port;
    const char *namespace, *protocol;
    bool filtered;       /* it has the filters of the Ingress */
    const json_t *outer; /* the filters before those: see planning_outer_filters */
    json_t *own;         /* owned: the filters that follow those, for its path and its Service */
    json_t *tls;         /* see planning_service; NULL: the defaults */
};

static void target_free(struct target *t)
{
    json_decref(t->own);
}
#define target_auto __attribute__((cleanup(target_free)))

static bool is_tcp(const json_t *port)
{
    return !strcmp(json_str(port, "protocol") ?: "TCP", "TCP");
}

static void index_slice(json_t *by_port, json_t *slice)
{
    size_t i;
    const json_t *port;
    json_array_foreach(json_at(slice, "ports"), i, port)
    {
        int64_t number = json_int_or(0, port, "port");
        if (is_tcp(port) && number >= 1 && number <= UINT16_MAX)
            json_array_append_new(json_array_ensure(by_port, json_str_or_empty(port, "name")),
                                  json_pack("{sO si}", "slice", slice, "port", (int)number));
    }
}

/* {"ports": {name, or "#" and number: port}, "slices": {name of a port: [{"slice", "port"}]}, "restriction"},
 * so that the work for a path does not grow with the ports of its Service. */
static const json_t *index_service(struct planning *p, const json_t *service)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, service);
    json_t *index = json_at(p->services, key), *one;
    size_t i;
    if (index)
        return index;
    index =
        json_pack("{s{} s{} ss*}", "ports", "slices", "restriction", ingress_service_restriction(service));
    json_array_foreach(json_at(service, "spec", "ports"), i, one)
    {
        mem_auto char *number = mem_printf("#%d", (int)json_int_or(0, one, "port"));
        if (!is_tcp(one))
            continue;
        json_object_set(json_at(index, "ports"), number, one);
        json_object_set(json_at(index, "ports"), json_str_or_empty(one, "name"), one);
    }
    json_array_foreach(json_at(p->slices, key), i, one) index_slice(json_at(index, "slices"), one);
    json_object_set_new(p->services, key, index);
    return index;
}

static bool is_external(const json_t *service)
{
    return !strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName");
}

/* Whether requests can be sent there. */
static bool resolve(struct planning *p, const json_t *backend, struct target *out)
{
    const char *name = json_str(backend, "service", "name");
    const int number = (int)json_int_or(0, backend, "service", "port", "number");
    mem_auto char *port = number ? mem_printf("#%d", number)
                                 : mem_strdup(json_str_or_empty(backend, "service", "port", "name"));
    const char *namespace = json_str(backend, "namespace") ?: kube_namespace(p->ingress),
               *scheme = json_str(backend, "scheme");
    mem_auto char *key = mem_printf("%s/%s", namespace, name ?: "");
    *out = (struct target){.service = name ? planning_use_key(p, INGRESS_SERVICES, key) : NULL,
                           .namespace = namespace,
                           .protocol = "http",
                           .filtered = !scheme};
    if (!out->service)
        return false;
    out->index = index_service(p, out->service);
    out->port = json_at(out->index, "ports", port);
    out->protocol = scheme ?: p->asks.protocol ?: ingress_service_protocol(out->service, out->port);
    return out->port && !is_external(out->service) && !json_at(out->index, "restriction");
}

static void report_unresolved(struct planning *p, const json_t *backend, const struct target *t)
{
    const char *name = json_str(backend, "service", "name");
    const int number = (int)json_int_or(0, backend, "service", "port", "number");
    if (!name)
        planning_fault(p, "BadBackend", "only a Service can be a backend");
    else if (!t->service)
        planning_fault(p, "BadBackend", "there is no Service %s", name);
    else if (is_external(t->service))
        planning_fault(p, "BadBackend", "Service %s is an ExternalName: use one with an EndpointSlice", name);
    else if (t->port)
        planning_fault(p, "Refused",
                       "the paths to Service %s are blocked: its annotation %s may restrict access, and "
                       "needs its own controller",
                       name, json_str(t->index, "restriction"));
    else if (number)
        planning_fault(p, "BadBackend", "Service %s has no TCP port %d", name, number);
    else
        planning_fault(p, "BadBackend", "Service %s has no TCP port named %s", name,
                       json_str_or_empty(backend, "service", "port", "name"));
}

/* Where both controllers' annotations ask for sticky sessions, that of the Ingress counts. */
static int read_own_filters(struct planning *p, struct target *t, const char *path, struct err *err)
{
    t->own = json_array();
    if (ingress_nginx_read_path(t->own, p->ingress, path, err))
        return ERR_INVALID;
    json_t *first = json_array_get(t->own, 0);
    if (ingress_filter_type(first) != FILTER_STICKY && ingress_sticky_read(t->own, t->service, err))
        return err_wrap(err, "the sticky cookie of Service %s", kube_name(t->service));
    for (size_t i = 0; i < json_array_size(t->own); i++)
        if (ingress_filter_type(json_array_get(t->own, i)) == FILTER_STICKY)
            json_set_str(json_array_get(t->own, i), "key", kube_uid(t->service));
    return 0;
}

/* A path without a Service still has its filters, which may redirect. False: it has none. */
static bool keep_only_filters(const struct planning *p, struct target *t)
{
    const bool restricted = json_at(t->index, "restriction");
    t->service = t->index = t->port = NULL;
    t->protocol = "http";
    return !restricted &&
           (*p->filters_digest || *json_str_or_empty(t->outer, "digest") || json_array_size(t->own));
}

static char *name_of(const struct planning *p, const struct target *t)
{
    buf_auto struct buf filters = BUF_INIT;
    char digest[FINGERPRINT_MAX] = "";
    buf_puts(&filters, json_str_or_empty(t->outer, "digest"));
    buf_puts(&filters, t->filtered ? p->filters_digest : "");
    if (json_array_size(t->own))
        json_dump_buf(&filters, t->own);
    if (t->tls)
        json_dump_buf(&filters, t->tls);
    if (filters.len)
        fingerprint(digest, filters.data, filters.len);
    return mem_printf("%s_%s_%d_%s%s%s", t->namespace, kube_name(t->service),
                      (int)json_int_or(0, t->port, "port"), digest, *digest ? "_" : "", t->protocol);
}

static json_t *slices_of(const struct target *t)
{
    return json_at(t->index, "slices", json_str_or_empty(t->port, "name"));
}

static json_t *cas_of(const struct planning *p, const struct target *t)
{
    return json_at(p->client_cas, json_str_or_empty(t->tls, "ca"), "pem");
}

/* ---- cost ---- */

/* Pods count whether they are ready or not, so that probes do not move an Ingress across the limit. */
static int64_t target_cost(const struct planning *p, const struct target *t)
{
    int64_t bytes = BACKEND_BYTES + json_int_or(0, t->outer, "cost") + (t->filtered ? p->filters_cost : 0) +
                    planning_filters_cost(t->own) +
                    ((int64_t)json_string_length(cas_of(p, t)) * PLANNING_BYTES_PER_PEM_BYTE);
    size_t i;
    const json_t *one;
    json_array_foreach(slices_of(t), i, one)
    {
        bytes += (int64_t)json_array_size(json_at(one, "slice", "endpoints")) *
                 (!strcmp(t->protocol, "https") ? TLS_SERVER_BYTES : SERVER_BYTES);
    }
    return bytes;
}

static int64_t backend_cost(struct planning *p, const json_t *backend, const char *path, const json_t *outer,
                            json_t *seen)
{
    target_auto struct target t;
    struct err err;
    const bool resolved = resolve(p, backend, &t);
    t.outer = outer;
    if ((t.filtered && read_own_filters(p, &t, path, &err)) || (!resolved && !keep_only_filters(p, &t)))
        return 0;
    mem_auto char *name = name_of(p, &t);
    return json_at(p->plan->backends, name) || !planning_first_time(seen, name) ? 0 : target_cost(p, &t);
}

/* At both ports. */
static int64_t path_cost(struct planning *p, const char *host, const json_t *backend, const char *path,
                         json_t *seen)
{
    const json_t *plain = planning_outer_filters(p, host, path, false),
                 *secure = planning_outer_filters(p, host, path, true);
    if (!p->asks.https || plain == secure)
        return backend_cost(p, backend, path, plain, seen);
    return backend_cost(p, backend, path, secure, seen) +
           (p->asks.http || p->asks.redirects ? backend_cost(p, backend, path, plain, seen) : 0);
}

int64_t planning_backends_cost(struct planning *p)
{
    json_auto_t *seen = json_object();
    const json_t *rule, *path;
    size_t i, k;
    if (p->closed)
        return 0;
    const json_t *fallback = json_at(p->ingress, "spec", "defaultBackend");
    int64_t bytes = fallback ? path_cost(p, "", fallback, "/", seen) + planning_client_ca_cost(p, "") : 0;
    bytes += planning_authenticators_cost(p);
    json_array_foreach(json_at(p->ingress, "spec", "rules"), i, rule)
    {
        const char *host = json_str_or_empty(rule, "host");
        if (bytes <= p->limit)
            bytes +=
                planning_client_ca_cost(p, host) + (fallback ? path_cost(p, host, fallback, "/", seen) : 0);
        json_array_foreach(json_at(rule, "http", "paths"), k, path)
        {
            if (bytes <= p->limit) /* a pattern takes time to compile */
                bytes += path_cost(p, host, json_at(path, "backend"), json_str_or_empty(path, "path"), seen);
        }
    }
    return bytes;
}

/* ---- servers ---- */

static void add_servers(json_t *servers, const json_t *slice, int port, const char *condition)
{
    size_t i;
    const json_t *endpoint;
    json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
    {
        const json_t *fit =
            json_at(endpoint, "conditions", condition) ?: json_at(endpoint, "conditions", "ready");
        struct ip address;
        char text[IP_TEXT_MAX];
        if (json_is_false(fit) ||
            !ip_parse(&address, json_string_value(json_array_get(json_at(endpoint, "addresses"), 0))))
            continue;
        mem_auto char *name = mem_printf("%s_%d", ip_print(text, &address), port),
                      *with_port = ip_with_port(text, port);
        json_set_str(servers, name, with_port);
    }
}

/* Those that are ready, else those that still serve while they end. A pod counts once: in the Service's first
 * family, unless that has none. */
static json_t *servers_of(const struct target *t)
{
    static const struct {
        const char *condition;
        bool first_family;
    } choices[] = {{"ready", true}, {"ready", false}, {"serving", true}, {"serving", false}};
    const char *family = json_or_empty_(json_array_get(json_at(t->service, "spec", "ipFamilies"), 0));
    json_t *servers = json_object(), *one;
    for (size_t c = 0, i; c < sizeof(choices) / sizeof(*choices) && !json_object_size(servers); c++) {
        json_array_foreach(slices_of(t), i, one)
        {
            const char *type = json_str_or_empty(one, "slice", "addressType");
            if (strcmp(type, "FQDN") != 0 && !strcmp(type, family) == choices[c].first_family)
                add_servers(servers, json_at(one, "slice"), (int)json_int_or(0, one, "port"),
                            choices[c].condition);
        }
    }
    return servers;
}

/* A workload that scales to zero is reached through its cluster IP, where connections are counted and held.
 * NULL for any other. */
static json_t *on_demand_server(const struct target *t)
{
    int port = (int)json_int_or(0, t->port, "port");
    struct ip address;
    char text[IP_TEXT_MAX];
    if (!sleep_service_is_on_demand(t->service) ||
        !ip_parse(&address, json_str(t->service, "spec", "clusterIP")))
        return NULL;
    mem_auto char *name = mem_printf("%s_%d", ip_print(text, &address), port),
                  *with_port = ip_with_port(text, port);
    return json_pack("{ss}", name, with_port);
}

static char *add_backend(struct planning *p, const struct target *t)
{
    char *name = name_of(p, t);
    if (json_at(p->plan->backends, name))
        return name;
    json_t *on_demand = on_demand_server(t), *filters = json_array();
    json_array_extend(filters, json_at(t->outer, "filters"));
    json_array_extend(filters, t->filtered ? p->asks.filters : NULL);
    json_array_extend(filters, t->own);
    json_object_set_new(p->plan->backends, name,
                        json_pack("{ss ss ss so so so* sO* sO*}", "protocol", t->protocol, "namespace",
                                  t->namespace, "service", kube_name(t->service), "servers",
                                  on_demand ?: servers_of(t), "filters", filters, "onDemand",
                                  on_demand ? json_true() : NULL, "tls", t->tls, "pem", cas_of(p, t)));
    return name;
}

const char *planning_outer_obstacle(const json_t *outer, const json_t *filters)
{
    const size_t limits = ingress_filters_count(json_at(outer, "filters"), FILTER_IN_FLIGHT);
    if (limits && limits + ingress_filters_count(filters, FILTER_IN_FLIGHT) > INGRESS_IN_FLIGHT_MAX)
        return "it and its entry point have too many limits of concurrent requests";
    return json_str(outer, "blocked");
}

char *planning_add_backend(struct planning *p, const json_t *backend, const char *path, const json_t *outer,
                           bool *guarded)
{
    target_auto struct target t = {.service = NULL};
    struct err err = {0};
    const char *obstacle = p->closed ? NULL : planning_outer_obstacle(outer, p->asks.filters);
    *guarded = true;
    p->partly_closed |= obstacle != NULL;
    if (obstacle)
        planning_fault(p, "Refused", "paths are blocked: %s", obstacle);
    if (p->closed || obstacle)
        return mem_strdup(INGRESS_UNAVAILABLE);
    const bool resolved = resolve(p, backend, &t);
    t.outer = outer;
    if (read_own_filters(p, &t, path, &err)) {
        planning_fault(p, "Refused", "the path %.200s is blocked: %s", path, err.message);
        p->partly_closed = true;
        return mem_strdup(INGRESS_UNAVAILABLE);
    }
    *guarded = p->guarded || json_at(t.index, "restriction");
    if (!resolved)
        report_unresolved(p, backend, &t);
    return resolved || keep_only_filters(p, &t) ? add_backend(p, &t) : mem_strdup(INGRESS_UNAVAILABLE);
}

json_t *planning_backend_name(struct planning *p, const json_t *backend)
{
    struct target t;
    mem_auto char *name = resolve(p, backend, &t) ? name_of(p, &t) : NULL;
    return name ? json_string(name) : NULL;
}

int64_t planning_authenticators_cost(struct planning *p)
{
    json_auto_t *seen = json_object();
    int64_t bytes = 0;
    for (size_t i = 0; i < json_array_size(p->authenticators); i++)
        bytes += backend_cost(p, json_array_get(p->authenticators, i), "/", NULL, seen);
    return bytes;
}

void planning_add_authenticators(struct planning *p)
{
    struct target t;
    for (size_t i = 0; !p->closed && i < json_array_size(p->authenticators); i++)
        if (resolve(p, json_array_get(p->authenticators, i), &t))
            free(add_backend(p, &t));
}

/* ---- backends of routes ---- */

static bool resolve_service(struct planning *p, const struct planning_service *service, struct target *out)
{
    json_auto_t *backend =
        json_pack("{ss ss s{ss* s{si ss*}}}", "namespace", service->namespace, "scheme", "http", "service",
                  "name", service->name, "port", "number", service->port, "name", service->port_name);
    const bool resolved = resolve(p, backend, out);
    const char *own = resolved ? ingress_service_protocol(out->service, out->port) : "http";
    const bool overrules = !service->protocol || (!strcmp(own, "https") && !strcmp(service->protocol, "h2c"));
    out->namespace = service->namespace;
    out->protocol = overrules ? own : service->protocol;
    out->tls = json_object_size(service->tls) ? service->tls : NULL;
    return resolved && (service->port || *(service->port_name ?: ""));
}

bool planning_service_has_tls(struct planning *p, const struct planning_service *service)
{
    struct target t;
    return resolve_service(p, service, &t) && !strcmp(t.protocol, "https");
}

int planning_check_service(struct planning *p, const struct planning_service *service, struct err *err)
{
    struct target t;
    const char *namespace = service->namespace, *name = service->name;
    if (resolve_service(p, service, &t))
        return 0;
    if (!t.service)
        return err_set(err, ERR_INVALID, "there is no Service %s/%s", namespace, name);
    if (is_external(t.service))
        return err_set(err, ERR_INVALID,
                       "the Service %s/%s is an ExternalName: use one with an EndpointSlice", namespace,
                       name);
    if (!t.port && service->port_name)
        return err_set(err, ERR_INVALID, "the Service %s/%s has no TCP port named %s", namespace, name,
                       service->port_name);
    if (!t.port || !json_at(t.index, "restriction"))
        return err_set(err, ERR_INVALID, "the Service %s/%s has no TCP port %d", namespace, name,
                       service->port);
    return err_set(err, ERR_INVALID, "the annotation %s of the Service %s/%s needs its own controller",
                   json_str(t.index, "restriction"), namespace, name);
}

char *planning_add_service(struct planning *p, const struct planning_service *service, json_t *filters)
{
    struct target t;
    resolve_service(p, service, &t);
    t.own = filters;
    mem_auto char *name = name_of(p, &t);
    if (!json_at(p->plan->backends, name) && !planning_charge(p, "served", target_cost(p, &t), p->limit))
        return NULL;
    return add_backend(p, &t);
}
