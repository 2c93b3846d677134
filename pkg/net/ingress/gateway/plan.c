/* See plan.h and plan_internal.h. */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"
#include "codec/utf8.h"

#include <stdarg.h>
#include <stdio.h>

#define MESSAGE_MAX 512

const char *const gateway_route_kinds[GATEWAY_ROUTE_KINDS] = {"HTTPRoute", "GRPCRoute", "TLSRoute"};

bool gateway_is_ours(const json_t *gateway, const json_t *classes)
{
    const json_t *class = json_object_get(classes, json_str_or_empty(gateway, "spec", "gatewayClassName"));
    return !strcmp(json_str_or_empty(class, "spec", "controllerName"), GATEWAY_CONTROLLER);
}

void gateway_problem_set(struct gateway_problem *problem, const char *reason, const char *format, ...)
{
    struct buf message = BUF_INIT;
    char text[MESSAGE_MAX];
    va_list args;
    if (problem->reason)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    utf8_append_mended(&message, text, strlen(text));
    *problem = (struct gateway_problem){reason, buf_steal(&message)};
}

bool gateway_route_charge(struct gateway_route *r, int64_t bytes)
{
    r->too_large = r->too_large || !planning_charge(r->g->base, "served", bytes, r->g->base->limit);
    return !r->too_large;
}

void gateway_add_condition(json_t *conditions, const char *type, bool holds, const char *reason,
                           const char *message)
{
    json_array_append_new(conditions,
                          json_pack("{ss ss ss ss}", "type", type, "status", holds ? "True" : "False",
                                    "reason", reason, "message", message ?: ""));
}

/* ---- references ---- */

#define GRANT_ENTRIES_MAX 16 /* of each list, as the definition has it */
#define ANY_NAME ""          /* which the definition allows no entry to have */

static char *referrer_key(const char *granting, const char *kind, const char *namespace)
{
    return mem_printf("%s/%s/%s", granting, kind, namespace);
}

static bool is_granted(const json_t *names, const char *name)
{
    return json_object_get(names, ANY_NAME) || json_object_get(names, name);
}

bool gateway_may_refer(const struct gateway_planning *g, const json_t *from, const char *from_kind,
                       const char *kind, const char *namespace, const char *name)
{
    if (!strcmp(kube_namespace(from), namespace))
        return true;
    mem_auto char *key = referrer_key(namespace, from_kind, kube_namespace(from));
    return is_granted(json_at(g->grants, key, kind), name);
}

static void add_targets(json_t *by_kind, const json_t *targets)
{
    for (size_t i = 0; i < json_array_size(targets) && i < GRANT_ENTRIES_MAX; i++) {
        const json_t *to = json_array_get(targets, i);
        if (!*json_str_or_empty(to, "group"))
            json_object_set_new(json_object_ensure(by_kind, json_str_or_empty(to, "kind")),
                                json_str(to, "name") ?: ANY_NAME, json_true());
    }
}

static void index_grant(json_t *index, const json_t *grant)
{
    const json_t *referrers = json_at(grant, "spec", "from");
    for (size_t i = 0; i < json_array_size(referrers) && i < GRANT_ENTRIES_MAX; i++) {
        const json_t *from = json_array_get(referrers, i);
        mem_auto char *key = referrer_key(kube_namespace(grant), json_str_or_empty(from, "kind"),
                                          json_str_or_empty(from, "namespace"));
        if (!strcmp(json_str_or_empty(from, "group"), GATEWAY_GROUP))
            add_targets(json_object_ensure(index, key), json_at(grant, "spec", "to"));
    }
}

bool gateway_grant_allows_secret(const json_t *grant, const char *from_namespace, const char *name)
{
    json_auto_t *index = json_object();
    mem_auto char *key = referrer_key(kube_namespace(grant), "Gateway", from_namespace);
    index_grant(index, grant);
    return is_granted(json_at(index, key, "Secret"), name);
}

/* So that a reference costs the same, however many grants a namespace has. */
static json_t *index_grants(json_t *grants)
{
    json_t *index = json_object(), *grant;
    const char *name;
    json_object_foreach(grants, name, grant)
    {
        index_grant(index, grant);
    }
    return index;
}

/* Of several policies, all nodes have to name the same. */
static void add_tls_policy(struct planning *p, json_t *all, const json_t *policy, const json_t *target)
{
    mem_auto char *service = mem_printf("%s/%s", kube_namespace(policy), json_str_or_empty(target, "name"));
    const char *section = json_str(target, "sectionName");
    const json_t *port;
    size_t i;
    json_array_foreach(
        json_at(json_object_get(p->world->objects[INGRESS_SERVICES], service), "spec", "ports"), i, port)
    {
        mem_auto char *key = mem_printf("%s:%d", service, (int)json_int_or(0, port, "port"));
        const char *other = json_str(all, key);
        if ((!section || !strcmp(section, json_str_or_empty(port, "name"))) &&
            (!other || strcmp(kube_name(policy), other) < 0))
            json_set_str(all, key, kube_name(policy));
    }
}

static json_t *tls_policies_by_port(struct planning *p)
{
    json_t *all = json_object(), *policy, *target;
    const char *key;
    size_t i;
    json_object_foreach(p->world->objects[INGRESS_TLS_POLICIES], key, policy)
    {
        json_array_foreach(json_at(policy, "spec", "targetRefs"), i, target)
        {
            if (!strcmp(json_str_or_empty(target, "kind"), "Service"))
                add_tls_policy(p, all, policy, target);
        }
    }
    return all;
}

/* ---- the plan ---- */

static void add_gateways(struct gateway_planning *g)
{
    json_t *const *objects = g->base->world->objects;
    size_t count;
    mem_auto const char **keys = planning_keys_by_age(objects[INGRESS_GATEWAYS], &count);
    g->plan->gateways = mem_calloc(count + 1, sizeof(*g->plan->gateways));
    for (size_t i = 0; i < count; i++) {
        const json_t *gateway = json_object_get(objects[INGRESS_GATEWAYS], keys[i]);
        if (gateway_is_ours(gateway, objects[INGRESS_GATEWAY_CLASSES]))
            gateway_add(g, gateway);
    }
}

static void add_routes(struct gateway_planning *g, enum ingress_kind kind)
{
    json_t *routes = g->base->world->objects[kind];
    size_t count;
    mem_auto const char **keys = planning_keys_by_age(routes, &count);
    for (size_t i = 0; i < count && g->base->total <= INGRESS_TOTAL_BYTES; i++)
        gateway_add_route(g, kind, json_object_get(routes, keys[i]));
}

void planning_add_gateways(struct planning *p)
{
    struct gateway_plan *plan = &p->plan->gateway;
    json_auto_t *gateways = json_object(), *listeners = json_object(), *matches = json_array(),
                *own_ports = json_object(), *grants = index_grants(p->world->objects[INGRESS_GRANTS]),
                *tls_policies = tls_policies_by_port(p);
    struct gateway_planning g = {p,         plan,    gateways,  grants, tls_policies,
                                 listeners, matches, own_ports, 0,      0};
    *plan = (struct gateway_plan){.parents = {json_object(), json_object(), json_object()},
                                  .hosts = json_object()};
    add_gateways(&g);
    for (int i = 0; plan->count && i < GATEWAY_ROUTE_KINDS; i++)
        add_routes(&g, INGRESS_HTTP_ROUTES + i);
    gateway_finish_matches(&g);
    gateway_finish_hosts(&g);
}

static void free_gateway(struct gateway *gateway)
{
    for (size_t i = 0; i < gateway->listener_count; i++) {
        struct gateway_listener *listener = &gateway->listeners[i];
        free(listener->refused.message);
        free(listener->unresolved.message);
        selector_free(listener->namespaces);
        json_decref(listener->certificates);
        json_decref(listener->groups);
    }
    free(gateway->listeners);
    free(gateway->refused.message);
    free(gateway->service_name);
}

void gateway_plan_free(struct gateway_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        free_gateway(&plan->gateways[i]);
    free(plan->gateways);
    for (size_t i = 0; i < GATEWAY_ROUTE_KINDS; i++)
        json_decref(plan->parents[i]);
    json_decref(plan->hosts);
    *plan = (struct gateway_plan){.gateways = NULL};
}
