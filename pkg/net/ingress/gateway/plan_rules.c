/*
 * The targets of routes' rules: their backends, with filters and weights. See plan_internal.h. A rule that
 * cannot be served as written answers with an error, because a wider rule might lack its protection.
 */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/route.h"

#define COMPILE_BYTES (8 << 10) /* for the time that the pattern of a filter takes, whenever it is read */

/* For gRPC clients, 503 is the status UNAVAILABLE. */
static const char *error_target(const struct gateway_route *r)
{
    return r->kind == INGRESS_GRPC_ROUTES ? INGRESS_UNAVAILABLE : ROUTING_INVALID;
}

/* False, after noting the problem: requests cannot be sent there. */
static bool resolve(struct gateway_route *r, const json_t *ref, struct planning_service *out)
{
    static const char *const protocols[GATEWAY_ROUTE_KINDS] = {NULL, "h2c", "tcp"};
    const int kind = (int)r->kind - INGRESS_HTTP_ROUTES;
    *out = (struct planning_service){json_str(ref, "namespace") ?: kube_namespace(r->object),
                                     json_str_or_empty(ref, "name"), (int)json_int_or(0, ref, "port"),
                                     .protocol = protocols[kind]};
    mem_auto char *key = mem_printf("%s/%s", out->namespace, out->name);
    mem_auto char *with_port = mem_printf("%s:%d", key, out->port);
    const char *policy = r->kind == INGRESS_TLS_ROUTES ? NULL : json_str(r->g->tls_policies, with_port);
    struct err err;
    if (*json_str_or_empty(ref, "group") || strcmp(json_str(ref, "kind") ?: "Service", "Service") != 0)
        gateway_problem_set(&r->unresolved, "InvalidKind", "only a Service can be a backend");
    else if (!gateway_may_refer(r->g, r->object, gateway_route_kinds[kind], "Service", out->namespace,
                                out->name))
        gateway_problem_set(&r->unresolved, "RefNotPermitted", "no ReferenceGrant allows the Service %s",
                            key);
    else if (planning_check_service(r->g->base, out, &err))
        gateway_problem_set(&r->unresolved, "BackendNotFound", "%s", err.message);
    else if (policy)
        gateway_problem_set(&r->unresolved, "UnsupportedProtocol",
                            "the Service %s has the BackendTLSPolicy %s, which is not supported", key,
                            policy);
    else
        return true;
    return false;
}

static int add_middleware(void *arg, json_t *filters, const char *name, struct err *err)
{
    const struct gateway_route *r = arg;
    struct planning *p = r->g->base;
    json_auto_t *references = json_pack("[{ss}]", "name", name);
    if (strchr(name, '@'))
        return err_set(err, ERR_INVALID, "a Middleware has to be in the namespace of the route");
    return planning_add_middlewares(p, filters, references, err);
}

/* ref may be NULL. NULL with ERR_INVALID. */
static json_t *read_filters(struct gateway_route *r, const json_t *rule, const json_t *ref,
                            const struct route_context *context, struct err *err)
{
    json_auto_t *filters = json_array();
    if (r->too_large) {
        err_set(err, ERR_INVALID, "the route is too large");
        return NULL;
    }
    const int rc = ingress_route_read_rule(filters, rule, context, err)
                       ?: ingress_route_read_filters(filters, json_at(ref, "filters"), context, err);
    gateway_route_charge(r, (int64_t)ingress_filters_count(filters, FILTER_REWRITE) * COMPILE_BYTES);
    return rc ? NULL : json_incref(filters);
}

static int check_filters(struct gateway_route *r, const json_t *rule, bool *restricts, struct err *err)
{
    const struct route_context context = {"/", INGRESS_HTTP_PORT, false, add_middleware, r};
    const json_t *refs = json_at(rule, "backendRefs");
    *restricts = false;
    for (size_t i = 0; i < (json_array_size(refs) ?: 1); i++) {
        json_auto_t *filters = read_filters(r, rule, json_array_get(refs, i), &context, err);
        if (!filters)
            return ERR_INVALID;
        *restricts |= ingress_filters_restrict(filters);
    }
    return 0;
}

/* Returns whether some of its requests are served. */
static bool check_rule(struct gateway_route *r, const json_t *rule, size_t index)
{
    const json_t *matches = json_at(rule, "matches"), *item;
    struct planning_service service;
    struct err err;
    size_t i, valid = !json_array_size(matches);
    json_array_foreach(json_at(rule, "backendRefs"), i, item) resolve(r, item, &service);
    json_array_foreach(matches, i, item)
    {
        if (!gateway_route_charge(r, gateway_match_patterns(item) * ROUTING_PATTERN_BYTES))
            return false;
        json_auto_t *match = gateway_read_match(r->kind, item, &err);
        valid += match != NULL;
        if (!match)
            gateway_problem_set(&r->invalid, "UnsupportedValue",
                                "spec.rules[%zu].matches[%zu] matches nothing: %s", index, i, err.message);
    }
    bool restricts;
    if (!check_filters(r, rule, &restricts, &err))
        return valid;
    gateway_problem_set(&r->invalid, "UnsupportedValue", "spec.rules[%zu] answers with an error: %s", index,
                        err.message);
    return false;
}

bool gateway_check_rules(struct gateway_route *r)
{
    const json_t *rules = json_at(r->object, "spec", "rules"), *rule;
    size_t i, valid = 0;
    if (!gateway_route_charge(r, (int64_t)json_dumpb(rules, NULL, 0, JSON_COMPACT)))
        return false;
    json_array_foreach(rules, i, rule) valid += check_rule(r, rule, i);
    return valid || !json_array_size(rules);
}

static bool redirects(const json_t *filters)
{
    return ingress_filters_count(filters, FILTER_REDIRECT) || ingress_filters_count(filters, FILTER_SCHEME) ||
           ingress_filters_count(filters, FILTER_REDIRECT_PATTERN);
}

/* A redirect needs no Service. */
static json_t *add_backend(struct gateway_route *r, const json_t *rule, const json_t *ref,
                           const struct route_context *context)
{
    struct planning_service service = {.namespace = kube_namespace(r->object)};
    struct err err;
    json_auto_t *filters = read_filters(r, rule, ref, context, &err);
    if (!filters || (ref ? !resolve(r, ref, &service) : !redirects(filters)))
        return json_string(error_target(r));
    mem_auto char *name = r->too_large ? NULL : planning_add_service(r->g->base, &service, filters);
    r->too_large = !name;
    return json_string(name ?: error_target(r));
}

static int64_t weight_of(const json_t *ref)
{
    const int64_t weight = json_int_or(1, ref, "weight");
    return weight > 0 && weight <= INT32_MAX ? weight : 0;
}

json_t *gateway_add_target(struct gateway_route *r, const json_t *rule, const char *path,
                           const struct gateway_listener *listener, bool *guarded)
{
    const struct route_context context = {path, listener->port, listener->protocol == GATEWAY_HTTPS,
                                          add_middleware, r};
    json_auto_t *shares = json_array();
    const json_t *ref;
    size_t i;
    struct err err;
    if (check_filters(r, rule, guarded, &err)) {
        *guarded = true;
        return json_string(error_target(r));
    }
    json_array_foreach(json_at(rule, "backendRefs"), i, ref)
    {
        if (weight_of(ref))
            json_array_append_new(shares, json_pack("{so sI}", "backend", add_backend(r, rule, ref, &context),
                                                    "weight", (json_int_t)weight_of(ref)));
    }
    if (!json_array_size(shares))
        return add_backend(r, rule, NULL, &context);
    json_t *target = r->too_large ? NULL : planning_add_split(r->g->base, shares);
    r->too_large = !target;
    return target ?: json_string(error_target(r));
}
