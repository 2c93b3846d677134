/* Attaches routes to listeners, and says what has become of each parent. See plan_internal.h. */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"
#include "ingress/mirror.h"
#include "quarantine/quarantine.h"

#define MATCH_BYTES 3500
#define MATCH_BYTES_PER_BYTE 10

/* A listener that a route has attached to. */
struct attachment {
    struct gateway_listener *listener;
    json_t *hostnames; /* those of the route that it has hosts in common with */
};

/* ---- parents ---- */

static bool allows(const struct gateway_route *r, const struct gateway_listener *l)
{
    const char *from = json_str_or_empty(l->spec, "allowedRoutes", "namespaces", "from"),
               *name = kube_namespace(r->object);
    const json_t *namespace = json_object_get(r->g->base->world->objects[INGRESS_NAMESPACES], name);
    if (!(l->route_kinds & (1U << (r->kind - INGRESS_HTTP_ROUTES))))
        return false;
    if (!strcmp(from, "Selector"))
        return l->namespaces && namespace &&
               selector_matches_labels(l->namespaces, json_at(namespace, "metadata", "labels"));
    return !strcmp(from, "All") || !strcmp(name, kube_namespace(l->gateway->object));
}

static json_t *common_hostnames(const json_t *route, const struct gateway_listener *l)
{
    const json_t *all = json_at(route, "spec", "hostnames");
    json_t *common = json_array_size(all) ? json_array() : json_pack("[s]", ""), *hostname;
    size_t i;
    json_array_foreach(all, i, hostname)
    {
        const char *name = json_or_empty_(hostname);
        if (*name && hostname_is_valid(name) &&
            (hostname_covers(name, l->hostname) || hostname_covers(l->hostname, name)))
            json_array_append(common, hostname);
    }
    return common;
}

static bool is_named_by(const struct gateway_listener *l, const json_t *parent)
{
    const char *section = json_str(parent, "sectionName");
    return (!section || !strcmp(section, json_str_or_empty(l->spec, "name"))) &&
           json_int_or(l->port, parent, "port") == l->port;
}

/* attachments: an array of struct attachment, with each listener once. */
static void attach(struct buf *attachments, struct gateway_listener *l, json_t *hostnames)
{
    const struct attachment *all = (const struct attachment *)attachments->data;
    for (size_t i = 0; i < attachments->len / sizeof(*all); i++)
        if (all[i].listener == l)
            return;
    buf_append(attachments, &(struct attachment){l, json_incref(hostnames)}, sizeof(*all));
}

/* Returns why the route attaches to no listener, as the furthest step that one of them has reached. */
static struct gateway_problem attach_to_parent(struct gateway_route *r, const struct gateway *gateway,
                                               const json_t *parent, struct buf *attachments)
{
    static const char *const steps[][2] = {
        {"NoMatchingParent", "the Gateway has no such listener"},
        {"NotAllowedByListeners", "no listener allows this kind of route from this namespace"},
        {"NoMatchingListenerHostname", "no listener has one of the route's hostnames"}};
    struct gateway_problem problem = {NULL, NULL};
    size_t reached = 0;
    for (size_t i = 0; i < gateway->listener_count; i++) {
        struct gateway_listener *l = &gateway->listeners[i];
        size_t step = is_named_by(l, parent) ? 1 + allows(r, l) : 0;
        json_auto_t *hostnames = step == 2 ? common_hostnames(r->object, l) : NULL;
        if (json_array_size(hostnames)) {
            attach(attachments, l, hostnames);
            step++;
        }
        reached = step > reached ? step : reached;
    }
    if (reached < sizeof(steps) / sizeof(*steps))
        gateway_problem_set(&problem, steps[reached][0], "%s", steps[reached][1]);
    return problem;
}

/* NULL: it is not a Gateway of ours. */
static const struct gateway *find_parent(const struct gateway_route *r, const json_t *parent)
{
    mem_auto char *key = mem_printf("%s/%s", json_str(parent, "namespace") ?: kube_namespace(r->object),
                                    json_str_or_empty(parent, "name"));
    const json_t *index = json_object_get(r->g->gateways, key);
    if (!index || strcmp(json_str(parent, "group") ?: GATEWAY_GROUP, GATEWAY_GROUP) != 0 ||
        strcmp(json_str(parent, "kind") ?: "Gateway", "Gateway") != 0)
        return NULL;
    return &r->g->plan->gateways[json_integer_value(index)];
}

/* ---- rules ---- */

static int64_t size_of(const json_t *value)
{
    return (int64_t)json_dumpb(value, NULL, 0, JSON_COMPACT);
}

/* Adds a copy for each hostname. */
static void add_to_groups(struct gateway_route *r, const struct attachment *to, json_t *match)
{
    json_t *groups = to->listener->groups, *hostname;
    size_t i;
    json_set_str(match, "ingress", r->g->base->key);
    json_array_foreach(to->hostnames, i, hostname)
    {
        json_t *copy = json_copy(match);
        if (!json_object_get(groups, json_or_empty_(hostname)))
            json_set_int(groups, json_or_empty_(hostname), (int64_t)++r->g->group_count);
        json_object_set(copy, "group", json_object_get(groups, json_or_empty_(hostname)));
        json_object_set(copy, "hostname", hostname);
        json_array_append_new(r->g->matches, copy);
    }
}

static int64_t match_cost(const struct attachment *to, const json_t *match)
{
    const int64_t bytes = (gateway_match_is_conditional(match) ? ROUTING_RULE_BYTES : MATCH_BYTES) +
                          ((size_of(match) + HOSTNAME_MAX) * MATCH_BYTES_PER_BYTE);
    return bytes * (int64_t)json_array_size(to->hostnames);
}

/* False: the route is too large. The size of the rule stands for the time that it takes to read. */
static bool add_match(struct gateway_route *r, const struct attachment *to, const json_t *rule,
                      const json_t *spec)
{
    const int64_t patterns = gateway_match_patterns(spec) * (int64_t)json_array_size(to->hostnames);
    struct err err;
    bool guarded;
    if (!gateway_route_charge(r, size_of(rule) + (patterns * ROUTING_PATTERN_BYTES)))
        return false;
    json_auto_t *match = gateway_read_match(r->kind, spec, &err);
    if (!match || !gateway_route_charge(r, match_cost(to, match)))
        return !r->too_large;
    json_object_set_new(
        match, "backend",
        gateway_add_target(r, rule, json_str_or_empty(match, "path"), to->listener, &guarded));
    json_object_set_new(match, "guarded", json_boolean(guarded));
    add_to_groups(r, to, match);
    return !r->too_large;
}

/* Keeps the requests of a route that is too large from wider rules. False: that is too much, too. */
static bool close_match(struct gateway_route *r, const struct attachment *to, const json_t *rule,
                        const json_t *spec)
{
    struct planning *p = r->g->base;
    json_auto_t *match = gateway_read_path(r->kind, spec);
    (void)rule;
    if (!planning_charge(p, "closed", match ? match_cost(to, match) : MATCH_BYTES, p->limit / 4))
        return false;
    if (match) {
        json_set_str(match, "backend", INGRESS_UNAVAILABLE);
        json_object_set_new(match, "guarded", json_true());
        add_to_groups(r, to, match);
    }
    return true;
}

/* Until `add` returns false. */
static bool add_matches(struct gateway_route *r, const struct attachment *to, typeof(add_match) *add)
{
    const json_t *rule;
    size_t i;
    json_array_foreach(json_at(r->object, "spec", "rules"), i, rule)
    {
        const json_t *matches = json_at(rule, "matches");
        for (size_t k = 0; k < (json_array_size(matches) ?: 1); k++)
            if (!add(r, to, rule, json_array_get(matches, k)))
                return false;
    }
    return true;
}

static bool is_served(const struct attachment *to)
{
    return to->listener->socket && gateway_listener_is_valid(to->listener);
}

/* Routes come oldest first, and a hostname stays with the first. A route that is too large gets none. */
static void add_server_names(struct gateway_route *r, const struct attachment *attachments, size_t count)
{
    const json_t *rule = json_array_get(json_at(r->object, "spec", "rules"), 0), *hostname;
    json_auto_t *targets = json_array();
    size_t k;
    bool guarded;
    for (const struct attachment *to = attachments; to < attachments + count; to++) {
        const bool fits =
            is_served(to) && gateway_route_charge(r, MATCH_BYTES * (int64_t)json_array_size(to->hostnames));
        json_array_append_new(targets,
                              fits ? gateway_add_target(r, rule, "", to->listener, &guarded) : json_null());
    }
    for (size_t i = 0; i < count && !r->too_large; i++) {
        json_t *groups = attachments[i].listener->groups;
        json_array_foreach(is_served(&attachments[i]) ? attachments[i].hostnames : NULL, k, hostname)
        {
            if (!json_object_get(groups, json_or_empty_(hostname)))
                json_object_set(groups, json_or_empty_(hostname), json_array_get(targets, i));
        }
    }
}

/* Returns whether the route is accepted. */
static bool add_rules(struct gateway_route *r, const struct attachment *attachments, size_t count)
{
    const size_t before = json_array_size(r->g->matches);
    const bool valid = gateway_check_rules(r), is_tls = r->kind == INGRESS_TLS_ROUTES;
    if (is_tls)
        add_server_names(r, attachments, count);
    for (size_t i = 0; i < count && !is_tls && !r->too_large; i++)
        if (is_served(&attachments[i]))
            add_matches(r, &attachments[i], add_match);
    if (!r->too_large)
        return valid;
    while (json_array_size(r->g->matches) > before)
        json_array_remove(r->g->matches, json_array_size(r->g->matches) - 1);
    for (size_t i = 0; i < count && !is_tls; i++)
        if (is_served(&attachments[i]) && !add_matches(r, &attachments[i], close_match))
            break;
    return false;
}

/* ---- the status ---- */

/* A parent has a condition already if the route has not attached to it. */
static void finish_parent(const struct gateway_route *r, json_t *parent, bool accepted)
{
    const struct gateway_problem *unresolved = &r->unresolved, *invalid = &r->invalid;
    const bool attached = !json_at(parent, "conditions");
    if (attached && r->rejected)
        gateway_add_condition(json_array_ensure(parent, "conditions"), "Accepted", false, "UnsupportedValue",
                              GATEWAY_REJECTED);
    else if (attached && r->too_large)
        gateway_add_condition(json_array_ensure(parent, "conditions"), "Accepted", false, "TooLarge",
                              "the Ingresses, Gateways and routes of this namespace exceed their limit");
    else if (attached && !accepted)
        gateway_add_condition(json_array_ensure(parent, "conditions"), "Accepted", false, invalid->reason,
                              invalid->message);
    else if (attached)
        gateway_add_condition(json_array_ensure(parent, "conditions"), "Accepted", true, "Accepted", NULL);
    gateway_add_condition(json_array_ensure(parent, "conditions"), "ResolvedRefs", !unresolved->reason,
                          unresolved->reason ?: "ResolvedRefs", unresolved->message);
    if (attached && accepted && invalid->reason) {
        mem_auto char *message = mem_printf("Dropped Rule: %s", invalid->message); /* the API's wording */
        gateway_add_condition(json_array_ensure(parent, "conditions"), "PartiallyInvalid", true,
                              invalid->reason, message);
    }
}

static json_t *attach_to_parents(struct gateway_route *r, struct buf *attachments)
{
    json_t *parents = json_array(), *ref;
    size_t i;
    json_array_foreach(json_at(r->object, "spec", "parentRefs"), i, ref)
    {
        const struct gateway *gateway = find_parent(r, ref);
        if (!gateway)
            continue;
        json_t *parent = json_pack("{sO ss}", "parentRef", ref, "controllerName", GATEWAY_CONTROLLER);
        const struct gateway_problem problem = attach_to_parent(r, gateway, ref, attachments);
        if (problem.reason)
            gateway_add_condition(json_array_ensure(parent, "conditions"), "Accepted", false, problem.reason,
                                  problem.message);
        free(problem.message);
        json_array_append_new(parents, parent);
    }
    return parents;
}

void gateway_add_route(struct gateway_planning *g, enum ingress_kind kind, const json_t *object)
{
    quarantine_auto struct quarantine_mark mark = quarantine_begin(
        &(struct quarantine_work){"ingress controller", ingress_resource_of(kind), .object = object});
    struct gateway_route r = {g, object, .kind = kind};
    buf_auto struct buf list = BUF_INIT;
    json_auto_t *parents = mark.refused ? NULL : attach_to_parents(&r, &list);
    const struct attachment *attachments = (const struct attachment *)list.data;
    const size_t count = list.len / sizeof(*attachments);
    if (!json_array_size(parents))
        return;
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    planning_take_up(g->base, kind, object);
    r.too_large = r.rejected = planning_is_rejected(g->base);
    const bool accepted = add_rules(&r, attachments, count);
    for (size_t i = 0; i < count; i++) {
        attachments[i].listener->attached_routes += accepted;
        json_decref(attachments[i].hostnames);
    }
    for (size_t i = 0; i < json_array_size(parents); i++)
        finish_parent(&r, json_array_get(parents, i), accepted);
    json_object_set(g->plan->parents[kind - INGRESS_HTTP_ROUTES], key, parents);
    free(r.unresolved.message);
    free(r.invalid.message);
}
