/*
 * Where Traefik gives requests to a restricted rule that the longest path would give to another rule, so does
 * the plan: by router.priority, and because Traefik compares a Prefix by characters. See plan_internal.h.
 *
 * A contender is such a rule for one scheme: {"route", "target": as in the plan's routes, "priority",
 * "explicit": that is annotated, "widened": the route of a Prefix has lost its slash}.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/settings.h"

#include <stdio.h>

#define ADDED_ROUTE_BYTES 4000
#define COMPARISON_BYTES 8 /* its time counts like memory */

/* Without the annotation, it is the length of the rule that Traefik writes for a path. */
static int64_t priority_of(const json_t *ingress, const char *route, bool *explicit)
{
    const char *text = kube_annotation(ingress, TRAEFIK_PRIORITY) ?: "", *place = strchr(route, ':') + 1;
    const size_t len = strlen(place);
    const bool exact = place[len - 1] == '?',
               slash = place[len - 1] == '/' && strchr(place, '/') < place + len - 1;
    const int64_t annotated = strtoll(text, NULL, 10);
    *explicit = annotated != 0;
    if (annotated)
        return annotated;
    return (int64_t)(len - (exact ? strlen("/?") : slash) + strlen(exact ? "Path(``)" : "PathPrefix(``)") +
                     (*place == '/' ? 0 : strlen("Host(``) && ")));
}

void planning_note_restricted(struct planning *p, const char *route, const char *backend, bool widens)
{
    bool explicit;
    if (!planning_is_for_traefik(p) && !widens)
        return;
    const char *namespace = kube_namespace(p->ingress);
    const int64_t priority = priority_of(p->ingress, route, &explicit);
    mem_auto char *host = mem_strndup(route, strcspn(route, "/"));
    json_t *by_host = json_object_ensure(
        p->contenders, ingress_is_admin_namespace(p->plan->settings, namespace) ? "" : namespace);
    json_array_append_new(json_array_ensure(by_host, host),
                          json_pack("{ss% s{ss ss sb} sI sb sb}", "route", route, strlen(route) - widens,
                                    "target", "backend", backend, "ingress", p->key, "guarded", true,
                                    "priority", (json_int_t)priority, "explicit", explicit, "widened",
                                    widens));
}

/* ---- prefixes ---- */

/* The target of the route that would get the requests which begin with a route. NULL: none. */
static const json_t *target_for(const json_t *routes, const char *route)
{
    const char *place = strchr(route, ':') + 1, *path = strchr(place, '/');
    mem_auto char *host = mem_strndup(place, (size_t)(path - place)), *wildcard = planning_wildcard_of(host);
    const char *const hosts[] = {host, wildcard ?: host, ""};
    for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
        mem_auto char *wider = mem_printf("%.*s%s%s", (int)(place - route), route, hosts[i], path);
        for (size_t len = strlen(wider); len > strcspn(wider, "/"); len--)
            if (json_object_getn(routes, wider, len))
                return json_object_getn(routes, wider, len);
    }
    return NULL;
}

/* namespace: the one that the contenders reach; "" for all. */
static void widen(struct planning *p, const char *namespace, const json_t *contenders)
{
    const json_t *contender;
    size_t i;
    json_array_foreach(contenders, i, contender)
    {
        const char *route = json_str(contender, "route");
        const json_t *target = json_bool_at(contender, "widened") ? target_for(p->plan->routes, route) : NULL;
        const char *owner = json_str_or_empty(target, "ingress");
        const bool reaches =
            !*namespace || (!strncmp(owner, namespace, strlen(namespace)) && owner[strlen(namespace)] == '/');
        if (target && reaches && !json_object_get(p->plan->routes, route))
            json_object_set_new(p->plan->routes, route, json_copy(json_at(contender, "target")));
    }
}

/* ---- priorities ---- */

/* A route of the Ingress at hand, and the best contender for all its requests. */
struct contest {
    const char *route, *path;
    bool explicit;
    int64_t priority, best;
    const json_t *winner;
    json_t *added; /* route: its best contender */
};

static bool begins_with(const char *text, const char *beginning)
{
    return !strncmp(text, beginning, strlen(beginning));
}

/* A contender with a longer path takes a part of the requests. False: the namespace has too many to compare.
 */
static bool compare(struct planning *p, struct contest *c, const json_t *contenders)
{
    const json_t *contender;
    size_t i;
    if (!planning_charge(p, "priorities", (int64_t)json_array_size(contenders) * COMPARISON_BYTES,
                         p->limit / 4))
        return false;
    json_array_foreach(contenders, i, contender)
    {
        const char *path = strchr(json_str(contender, "route"), '/');
        const int64_t priority = json_int_or(0, contender, "priority");
        if (priority <= c->priority || (!c->explicit && !json_bool_at(contender, "explicit")))
            continue;
        if (begins_with(c->path, path) && priority > c->best) {
            c->best = priority;
            c->winner = contender;
        } else if (begins_with(path, c->path) && strcmp(path, c->path) != 0) {
            mem_auto char *route = mem_printf("%.*s%s", (int)(c->path - c->route), c->route, path);
            if (!planning_charge(p, "priorities", ADDED_ROUTE_BYTES + (int64_t)strlen(route), p->limit / 4))
                return false;
            if (priority > json_int_or(INT64_MIN, c->added, route, "priority"))
                json_object_set(c->added, route, (json_t *)contender);
        }
    }
    return true;
}

static void hold_contest(struct planning *p, const char *route, json_t *target, json_t *added)
{
    const char *place = strchr(route, ':') + 1;
    struct contest c = {.route = route, .path = strchr(place, '/'), .best = INT64_MIN, .added = added};
    mem_auto char *host = mem_strndup(place, (size_t)(c.path - place)),
                  *wildcard = planning_wildcard_of(host);
    const char *const hosts[] = {host, wildcard, *host ? "" : NULL};
    bool fits = true;
    c.priority = priority_of(p->ingress, route, &c.explicit);
    for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
        mem_auto char *key = hosts[i] ? mem_printf("%.*s%s", (int)(place - route), route, hosts[i]) : NULL;
        fits = fits && (!key || (compare(p, &c, json_at(p->contenders, "", key)) &&
                                 compare(p, &c, json_at(p->contenders, kube_namespace(p->ingress), key))));
    }
    if (!fits) {
        json_set_str(target, "backend", INGRESS_UNAVAILABLE);
        json_object_set_new(p->plan->carried, p->key, json_false());
        planning_fault(p, "TooLarge",
                       "paths are blocked: its namespace has too many to order them by router.priority");
    } else if (c.winner) {
        planning_fault(p, "Conflict",
                       "%.300s is routed by Ingress %s, which restricts access and has a higher priority",
                       place, json_str(c.winner, "target", "ingress"));
        json_object_update(target, json_at(c.winner, "target"));
    }
}

static void apply_priorities(struct planning *p)
{
    json_auto_t *added = json_object();
    const char *route;
    json_t *value;
    json_object_foreach(p->plan->routes, route, value)
    {
        snprintf(p->key, sizeof(p->key), "%s", json_str_or_empty(value, "ingress"));
        p->ingress = json_object_get(p->world->objects[INGRESS_INGRESSES], p->key);
        if (p->ingress && planning_is_for_traefik(p) &&
            strcmp(json_str(value, "backend"), INGRESS_CHALLENGE) != 0)
            hold_contest(p, route, value, added);
    }
    json_object_foreach(added, route, value)
    {
        if (!json_object_get(p->plan->routes, route))
            json_object_set_new(p->plan->routes, route, json_copy(json_at(value, "target")));
    }
}

void planning_finish_precedence(struct planning *p)
{
    const char *namespace, *host;
    json_t *by_host, *contenders;
    json_object_foreach(p->contenders, namespace, by_host)
    {
        json_object_foreach(by_host, host, contenders) widen(p, namespace, contenders);
    }
    if (p->has_priorities && json_object_size(p->contenders))
        apply_priorities(p);
}
