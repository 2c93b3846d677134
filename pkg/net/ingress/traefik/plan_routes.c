/*
 * The routes of the router at hand. See plan_internal.h. Traefik drops a route that refers to something
 * missing, and a wider one then gets its requests. Here it is blocked instead.
 */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/filter.h"
#include "ingress/settings.h"

#define PRIORITY_MAX (INT64_MAX - 1000) /* Traefik keeps the higher ones for itself */

struct route {
    struct planning *p;
    size_t index;
    int64_t priority;
    json_t *filters, *services; /* services NULL: it is blocked */
    json_t *targets;            /* by the digest of the filters that come before its own */
};

int64_t traefik_routes_cost(struct planning *p)
{
    const int schemes = (p->asks.http || p->asks.redirects) + p->asks.https;
    const int64_t ports = (int64_t)json_array_size(json_at(p->ingress, "ports")) ?: 1;
    const json_t *item, *alternative;
    int64_t bytes = 0;
    size_t i, k;
    json_array_foreach(json_at(p->ingress, "spec", "rules"), i, item) bytes +=
        planning_client_ca_cost(p, json_str_or_empty(item, "host"));
    json_array_foreach(json_at(p->ingress, "parsed"), i, item)
    {
        json_array_foreach(bytes <= p->limit ? json_at(item, "alternatives") : NULL, k, alternative)
        {
            const json_t *tests = json_at(alternative, "tests");
            bytes += (ports * planning_route_cost(NULL, json_at(alternative, "place"))) +
                     (tests ? schemes * planning_condition_cost(tests) : 0);
        }
    }
    return bytes;
}

static void report_blocked(const struct route *r, const char *why)
{
    r->p->partly_closed = true;
    planning_fault(r->p, "Refused", "spec.routes[%zu] is blocked: %s", r->index, why);
}

/* ---- HTTP ---- */

static int read_middlewares(struct route *r, const json_t *references, struct err *err)
{
    const json_t *reference;
    size_t i;
    if (!json_is_array(references) && !kube_equal(references, NULL))
        return err_set(err, ERR_INVALID, "middlewares has to be a list");
    json_array_foreach(references, i, reference)
    {
        if (traefik_check_fields(r->p, reference, " name namespace ", "", err) ||
            planning_check_router_middleware(r->p, kube_namespace(r->p->ingress), reference, err))
            return err->code;
    }
    return planning_add_middlewares(r->p, r->filters, references, err);
}

static int read_http(struct route *r, const json_t *spec, struct err *err)
{
    if (*json_str_or_empty(spec, "kind") && strcmp(json_str(spec, "kind"), "Rule") != 0)
        return err_set(err, ERR_INVALID, "its kind has to be Rule");
    return traefik_check_fields(r->p, spec, " kind match middlewares priority services syntax ",
                                " observability ", err)
               ?: read_middlewares(r, json_at(spec, "middlewares"), err);
}

/* Borrowed; NULL: it is blocked. outer: see planning_outer_filters. */
static const char *target_behind(const struct route *r, const json_t *outer)
{
    const char *obstacle = planning_outer_obstacle(outer, r->filters),
               *digest = json_str_or_empty(outer, "digest");
    struct err err;
    if (obstacle) {
        report_blocked(r, obstacle);
        return NULL;
    }
    if (!json_object_get(r->targets, digest)) {
        json_auto_t *filters = json_array();
        json_array_extend(filters, json_at(outer, "filters"));
        json_array_extend(filters, r->filters);
        json_t *target = traefik_add_target(r->p, r->services, filters, &err);
        if (!target)
            report_blocked(r, err.message);
        json_object_set_new(r->targets, digest, target ?: json_null());
    }
    return json_str(r->targets, digest);
}

/* The tests may be what haproxy has rejected, so then all of the host and path is blocked. */
static void add_http(const struct route *r, const json_t *alternative)
{
    struct planning *p = r->p;
    const char *host = json_str_or_empty(alternative, "host"),
               *place = json_str_or_empty(alternative, "place");
    const bool served[] = {p->asks.http || p->asks.redirects, p->asks.https};
    planning_rule_auto struct planning_rule rule = {
        .guarded = p->guarded || ingress_filters_restrict(r->filters),
        .priority = r->priority,
        .tests = planning_is_rejected(p) ? NULL : json_at(alternative, "tests")};
    for (size_t i = 0; i < 2; i++) {
        if (!served[i])
            continue;
        const char *target =
            r->services ? target_behind(r, planning_outer_filters(p, host, place + strlen(host), i)) : NULL;
        rule.names[i] = mem_strdup(target ?: INGRESS_UNAVAILABLE);
        rule.guarded |= !target;
    }
    if (rule.guarded && (!*host || *host == '*') &&
        !ingress_is_admin_namespace(p->plan->settings, kube_namespace(p->ingress)))
        planning_fault(p, "Unsupported",
                       "spec.routes[%zu] does not restrict the hosts of other namespaces, unless the "
                       "setting " SETTING_ADMIN_NAMESPACES " lists its namespace",
                       r->index);
    planning_add_client_ca(p, host, host);
    planning_add_rule(p, place, &rule);
}

/* ---- TCP ---- */

static bool passes_through(const struct planning *p)
{
    return json_bool_at(p->ingress, "object", "spec", "tls", "passthrough");
}

static bool has_tls(const struct planning *p)
{
    return json_is_object(json_at(p->ingress, "object", "spec", "tls"));
}

/* Those restrictions are enforced on requests, which a stream does not have. */
static int read_tcp(const struct route *r, const json_t *spec, struct err *err)
{
    json_auto_t *requirement = json_object();
    planning_merge_tls_option(r->p, requirement);
    if (json_object_size(requirement) && has_tls(r->p) && !passes_through(r->p))
        return err_set(err, ERR_INVALID, "its TLSOption restricts access, which is supported only for HTTP");
    if (json_at(r->p->traefik, "networks") || json_at(r->p->traefik, "blocked"))
        return err_set(err, ERR_INVALID, "its entry point is blocked, or has loadBalancerSourceRanges");
    return traefik_check_fields(r->p, spec, " match priority services syntax ", "", err);
}

/* target: NULL if it is blocked. */
static void add_at_port(const struct route *r, const char *host, int port, const char *target)
{
    if (port == INGRESS_HTTPS_PORT && !*host) {
        report_blocked(r, "at the entry point websecure, it has to name its hosts in HostSNI");
        return;
    }
    if (port == INGRESS_HTTPS_PORT && target && json_at(r->p->traefik, "websecure", "blocked")) {
        report_blocked(r, "the entry point websecure is blocked");
        target = NULL;
    }
    planning_add_stream(r->p, has_tls(r->p) ? host : ROUTING_PLAIN, port, target ?: ROUTING_INVALID,
                        r->priority);
}

static void add_tcp(const struct route *r, const json_t *alternative)
{
    const char *host = json_str_or_empty(alternative, "host");
    const json_t *ports = json_at(r->p->ingress, "ports");
    if (*host && !has_tls(r->p)) {
        report_blocked(r, "without tls, a connection has no server name: use HostSNI(`*`)");
        return;
    }
    if (*host && !planning_claim_host(r->p, host))
        return;
    if (json_at(alternative, "tests"))
        report_blocked(r, "server names can only be joined by ||");
    const char *backend = r->services && !json_at(alternative, "tests") ? target_behind(r, NULL) : NULL;
    const bool decrypts = has_tls(r->p) && !passes_through(r->p);
    mem_auto char *target = backend ? mem_printf("%s%s", decrypts ? ROUTING_DECRYPT : "", backend) : NULL;
    for (size_t i = 0; i < json_array_size(ports); i++)
        add_at_port(r, host, (int)json_integer_value(json_array_get(ports, i)), target);
}

/* ---- both ---- */

/* The caller's; NULL with an error. */
static json_t *read_services(struct route *r, const json_t *spec, bool tcp, struct err *err)
{
    const json_t *priority = json_at(spec, "priority");
    if (r->priority > PRIORITY_MAX || (!json_is_integer(priority) && !kube_equal(priority, NULL))) {
        err_set(err, ERR_INVALID, "its priority has to be a number up to %lld", (long long)PRIORITY_MAX);
        return NULL;
    }
    return (tcp ? read_tcp(r, spec, err) : read_http(r, spec, err))
               ? NULL
               : traefik_read_services(r->p, spec, tcp, err);
}

static void add_route(struct planning *p, size_t index, const json_t *parsed, bool tcp)
{
    const json_t *spec = json_array_get(json_at(p->ingress, "object", "spec", "routes"), index), *alternative;
    const char *blocked = json_str(parsed, "blocked");
    json_auto_t *filters = tcp ? json_array() : json_copy(p->asks.filters), *targets = json_object();
    struct route r = {p,
                      index,
                      json_int_or(0, spec, "priority") ?: (int64_t)json_string_length(json_at(spec, "match")),
                      filters,
                      NULL,
                      targets};
    struct err err = {0};
    size_t i;
    if (!json_array_size(json_at(parsed, "alternatives"))) {
        p->partly_closed = true;
        planning_fault(p, "Refused", "spec.routes[%zu] matches nothing: %s", index, blocked);
        return;
    }
    json_auto_t *services = p->closed || blocked ? NULL : read_services(&r, spec, tcp, &err);
    r.services = services;
    if (!services && !p->closed)
        report_blocked(&r, blocked ?: err.message);
    json_array_foreach(json_at(parsed, "alternatives"), i, alternative)
    {
        if (tcp)
            add_tcp(&r, alternative);
        else if (planning_claim_host(p, json_str_or_empty(alternative, "host")))
            add_http(&r, alternative);
    }
}

void traefik_add_routes(struct planning *p, bool tcp)
{
    const json_t *parsed;
    size_t i;
    json_array_foreach(json_at(p->ingress, "parsed"), i, parsed) add_route(p, i, parsed, tcp);
}
