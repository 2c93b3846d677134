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
    return r->kind == INGRESS_GRPC_ROUTES ? INGRESS_UNAVAILABLE : GATEWAY_INVALID;
}

/* False, after noting the problem: requests cannot be sent there. */
static bool resolve(struct gateway_route *r, const json_t *ref, struct planning_service *out)
{
    static const char *const protocols[GATEWAY_ROUTE_KINDS] = {NULL, "h2c", "tcp"};
    const int kind = (int)r->kind - INGRESS_HTTP_ROUTES;
    *out = (struct planning_service){json_str(ref, "namespace") ?: kube_namespace(r->object),
                                     json_str_or_empty(ref, "name"), (int)json_int_or(0, ref, "port"),
                                     protocols[kind]};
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

static int check_filters(struct gateway_route *r, const json_t *rule, struct err *err)
{
    const struct route_context context = {.path = "/", .port = INGRESS_HTTP_PORT};
    const json_t *refs = json_at(rule, "backendRefs");
    for (size_t i = 0; i < (json_array_size(refs) ?: 1); i++) {
        json_auto_t *filters = read_filters(r, rule, json_array_get(refs, i), &context, err);
        if (!filters)
            return ERR_INVALID;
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
        if (!gateway_route_charge(r, gateway_match_patterns(item) * GATEWAY_PATTERN_BYTES))
            return false;
        json_auto_t *match = gateway_read_match(r->kind, item, &err);
        valid += match != NULL;
        if (!match)
            gateway_problem_set(&r->invalid, "UnsupportedValue",
                                "spec.rules[%zu].matches[%zu] matches nothing: %s", index, i, err.message);
    }
    if (!check_filters(r, rule, &err))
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

/* A redirect needs no Service. */
static json_t *add_backend(struct gateway_route *r, const json_t *rule, const json_t *ref,
                           const struct route_context *context)
{
    struct planning_service service = {.namespace = kube_namespace(r->object)};
    struct err err;
    json_auto_t *filters = read_filters(r, rule, ref, context, &err);
    if (!filters || (ref ? !resolve(r, ref, &service) : !ingress_filters_count(filters, FILTER_REDIRECT)))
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

/* Equal splits share a name, so a rule costs the same at any number of listeners. Takes the parts. */
static json_t *add_split(struct gateway_route *r, json_t *parts)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *split = parts;
    char digest[FINGERPRINT_MAX];
    json_dump_buf(&text, split);
    fingerprint(digest, text.data, text.len);
    mem_auto char *name = mem_printf(GATEWAY_SPLIT_PREFIX "%s", digest);
    if (!json_object_get(r->g->plan->splits, name) &&
        !gateway_route_charge(r, GATEWAY_RULE_BYTES * (int64_t)json_array_size(split)))
        return json_string(error_target(r));
    json_object_set(r->g->plan->splits, name, split);
    return json_string(name);
}

json_t *gateway_add_target(struct gateway_route *r, const json_t *rule, const char *path,
                           const struct gateway_listener *listener, bool *blocked)
{
    const struct route_context context = {path, listener->port, listener->protocol == GATEWAY_HTTPS};
    const json_t *refs = json_at(rule, "backendRefs"), *ref, *last = NULL;
    int64_t total = 0, sum = 0;
    size_t i;
    struct err err;
    *blocked = check_filters(r, rule, &err);
    if (*blocked)
        return json_string(error_target(r));
    json_array_foreach(refs, i, ref)
    {
        total += weight_of(ref);
        last = weight_of(ref) ? ref : last;
    }
    if (!last || weight_of(last) == total)
        return add_backend(r, rule, last, &context);
    json_t *parts = json_array();
    json_array_foreach(refs, i, ref)
    {
        sum += weight_of(ref);
        const json_int_t below = (json_int_t)((double)sum / (double)total * GATEWAY_SPLIT_RANGE);
        if (weight_of(ref))
            json_array_append_new(
                parts, json_pack("{so sI}", "backend", add_backend(r, rule, ref, &context), "below", below));
    }
    return add_split(r, parts);
}
