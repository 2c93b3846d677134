/*
 * Traefik's priorities. The most specific host and path decides which namespace gets a request. Among the
 * rules of that namespace and of admin namespaces, the highest priority wins. See plan_internal.h.
 *
 * A contender is a rule for one scheme: {"route", "backend", "ingress", "guarded", "priority", "explicit":
 * the priority is not the default of an Ingress, "tests": besides the route, "widened": the route of a Prefix
 * has lost its slash, "entry": its route or condition in the plan}. One that gets all requests of another
 * replaces the target of that entry, which costs haproxy nothing. One that gets some of them becomes an
 * override.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/settings.h"

#include <stdio.h>

#define COMPARISON_BYTES 8 /* its time counts like memory */

static int64_t annotated_priority(const json_t *ingress)
{
    char *end;
    const int64_t priority = strtoll(kube_annotation(ingress, TRAEFIK_PRIORITY) ?: "", &end, 10);
    return *end ? 0 : priority;
}

/* The length of the rule that Traefik writes for the path of an Ingress. */
static int64_t default_priority(const char *route)
{
    const char *place = strchr(route, ':') + 1;
    const size_t len = strlen(place);
    const bool exact = place[len - 1] == '?',
               slash = place[len - 1] == '/' && strchr(place, '/') < place + len - 1;
    return (int64_t)(len - (exact ? strlen("/?") : slash) + strlen(exact ? "Path(``)" : "PathPrefix(``)") +
                     (*place == '/' ? 0 : strlen("Host(``) && ")));
}

void planning_note_priority(struct planning *p)
{
    p->has_priorities |= annotated_priority(p->ingress) != 0;
}

bool planning_contend(struct planning *p, const char *route, const struct planning_rule *rule,
                      const char *backend, json_t *entry)
{
    const bool competes = p->has_priorities && planning_is_for_traefik(p),
               widens = rule->widens && rule->guarded;
    if (!competes && !widens)
        return false;
    const int64_t given = rule->priority ?: annotated_priority(p->ingress),
                  priority = given ?: default_priority(route);
    json_auto_t *contender = json_pack("{ss ss ss ss sb sI sb sO*}", "route", route, "backend", backend,
                                       "ingress", p->key, "namespace", kube_namespace(p->ingress), "guarded",
                                       rule->guarded, "priority", (json_int_t)priority, "explicit",
                                       given && given != PLANNING_LAST_PRIORITY, "tests", rule->tests);
    if (widens) {
        json_t *wide = json_copy(contender);
        json_object_set_new(wide, "route", json_stringn(route, strlen(route) - 1));
        json_object_set_new(wide, "widened", json_true());
        json_array_append_new(p->contenders, wide);
    }
    if (!competes)
        return false;
    json_object_set(contender, "entry", entry);
    json_object_set(entry, "priority", json_at(contender, "priority"));
    json_array_append(p->contenders, contender);
    return priority > json_int_or(INT64_MAX, p->plan->routes, route, "priority");
}

/* The namespace whose requests it may take; "" for all. */
static const char *reach_of(const struct planning *p, const json_t *contender)
{
    const char *namespace = json_str_or_empty(contender, "namespace");
    return ingress_is_admin_namespace(p->plan->settings, namespace) ? "" : namespace;
}

static void take_up(struct planning *p, const json_t *contender)
{
    snprintf(p->key, sizeof(p->key), "%s", json_str_or_empty(contender, "ingress"));
}

static void copy_target(json_t *to, const json_t *contender)
{
    json_object_set(to, "backend", json_at(contender, "backend"));
    json_object_set(to, "guarded", json_at(contender, "guarded"));
    json_object_set(to, "ingress", json_at(contender, "ingress"));
    json_object_set(to, "order", json_at(contender, "order"));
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

/* Only where a wider route, or else a condition, could serve those requests. */
static void widen(struct planning *p, json_t *contender, const json_t *with_conditions)
{
    const char *route = json_str_or_empty(contender, "route"), *reach = reach_of(p, contender);
    const json_t *target = target_for(p->plan->routes, route);
    take_up(p, contender);
    const bool needed = target ? !*reach || !planning_is_foreign(p, json_str(target, "ingress"))
                               : json_object_get(with_conditions, reach) != NULL;
    if (!needed || json_object_get(p->plan->routes, route))
        return;
    json_t *entry = json_object_ensure(p->plan->routes, route);
    copy_target(entry, contender);
    json_object_set(contender, "entry", entry);
}

static void widen_prefixes(struct planning *p)
{
    json_auto_t *with_conditions = json_object();
    json_t *contender;
    size_t i;
    json_array_foreach(p->contenders, i, contender)
    {
        if (json_at(contender, "tests")) {
            planning_first_time(with_conditions, json_str_or_empty(contender, "namespace"));
            planning_first_time(with_conditions, "");
        }
    }
    json_array_foreach(p->contenders, i, contender)
    {
        if (json_bool_at(contender, "widened"))
            widen(p, contender, with_conditions);
    }
}

/* ---- priorities ---- */

/* The best contender for all requests of one with an entry. */
struct contest {
    const json_t *own, *winner;
    const char *path;
};

static bool begins_with(const char *text, const char *beginning)
{
    return !strncmp(text, beginning, strlen(beginning));
}

static bool charge(struct planning *p, int64_t bytes)
{
    return planning_charge(p, "priorities", bytes, p->limit / 4);
}

/* Whether the ranks already give it the requests that both match at the same host. */
static bool is_more_specific(const struct contest *c, const json_t *other, const char *path)
{
    return json_at(other, "entry") &&
           (strlen(path) > strlen(c->path) || (!strcmp(path, c->path) && !json_at(c->own, "tests")));
}

/* others: with higher priorities, the highest first. False: the namespace has too many. */
static bool compare(struct planning *p, struct contest *c, const json_t *others, bool same_host)
{
    json_t *other;
    size_t i;
    if (!charge(p, (int64_t)json_array_size(others) * COMPARISON_BYTES))
        return false;
    json_array_foreach(others, i, other)
    {
        const char *path = strchr(json_str_or_empty(other, "route"), '/');
        const bool covers = begins_with(c->path, path);
        if ((!covers && !begins_with(path, c->path)) ||
            json_int_or(0, other, "order") > json_int_or(0, c->winner, "order"))
            continue;
        if (covers && !json_at(other, "tests")) {
            c->winner = other;
        } else if (!json_at(other, "overrides") && !(same_host && is_more_specific(c, other, path))) {
            if (!charge(p, ROUTING_RULE_BYTES))
                return false;
            json_object_set_new(other, "overrides", json_true());
        }
    }
    return true;
}

/* earlier: {reach: {SCHEME:HOST: [contender]}}. Returns the winner; NULL: the namespace has too many. */
static const json_t *find_winner(struct planning *p, const json_t *contender, const json_t *earlier)
{
    const char *route = json_str_or_empty(contender, "route"), *place = strchr(route, ':') + 1;
    struct contest c = {contender, contender, strchr(place, '/')};
    mem_auto char *host = mem_strndup(place, (size_t)(c.path - place)),
                  *wildcard = planning_wildcard_of(host);
    const char *const hosts[] = {host, wildcard, *host ? "" : NULL};
    for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
        mem_auto char *key = hosts[i] ? mem_printf("%.*s%s", (int)(place - route), route, hosts[i]) : NULL;
        if (key && (!compare(p, &c, json_at(earlier, "", key), !i) ||
                    !compare(p, &c, json_at(earlier, json_str(contender, "namespace"), key), !i)))
            return NULL;
    }
    return c.winner;
}

static void hold_contest(struct planning *p, const json_t *contender, const json_t *earlier)
{
    const char *route = json_str_or_empty(contender, "route");
    json_t *entry = json_at(contender, "entry");
    if (!entry || json_at(entry, "blocked") ||
        (!json_at(entry, "tests") && json_object_get(p->plan->routes, route) != entry))
        return;
    take_up(p, contender);
    const json_t *winner = find_winner(p, contender, earlier);
    if (!winner) {
        json_set_str(entry, "backend", INGRESS_UNAVAILABLE);
        json_object_set_new(p->plan->carried, p->key, json_false());
        planning_fault(p, "TooLarge",
                       "paths are blocked: its namespace has too many to order them by priority");
        return;
    }
    if (!json_equal(json_at(winner, "backend"), json_at(entry, "backend")))
        planning_fault(p, "Conflict", "%.300s is routed by %s, which has a higher priority",
                       strchr(route, ':') + 1,
                       ingress_subject_title(json_str_or_empty(winner, "ingress")).text);
    copy_target(entry, winner);
    json_object_set(entry, "namespace", json_at(contender, "namespace"));
}

static void index_contender(const struct planning *p, json_t *index, json_t *contender)
{
    const char *route = json_str_or_empty(contender, "route");
    mem_auto char *host = mem_strndup(route, strcspn(route, "/"));
    json_array_append(json_array_ensure(json_object_ensure(index, reach_of(p, contender)), host), contender);
}

static void add_override(struct planning *p, const json_t *contender)
{
    const char *route = json_str_or_empty(contender, "route"), *reach = reach_of(p, contender);
    json_t *tests = routing_tests_of(route, json_at(contender, "tests"));
    if (*reach)
        json_array_insert_new(tests, 0, routing_test(TEST_NAMESPACE, NULL, reach));
    json_t *override =
        json_pack("{ss so ss*}", "route", route, "tests", tests, "namespace", *reach ? reach : NULL);
    copy_target(override, contender);
    json_array_append_new(p->plan->overrides, override);
}

/* Traefik leaves a tie open, so the restricted rule wins it. Between two Ingresses without a priority, the
 * longer path wins, as their specification says. */
static void apply_priorities(struct planning *p)
{
    const size_t count = json_array_size(p->contenders);
    mem_auto struct planning_ranked *all = mem_calloc(count + 1, sizeof(*all));
    json_auto_t *earlier = json_object(), *earlier_explicit = json_object();
    json_t *contender;
    size_t i;
    json_array_foreach(p->contenders, i, contender)
    {
        all[i] = (struct planning_ranked){
            contender,
            {json_int_or(0, contender, "priority"), json_bool_at(contender, "guarded"),
             (int64_t)json_string_length(json_at(contender, "route")), -(int64_t)i}};
    }
    planning_rank(all, count, "order");
    for (i = 0; i < count; i++) {
        const bool explicit = json_bool_at(all[i].item, "explicit");
        hold_contest(p, all[i].item, explicit ? earlier : earlier_explicit);
        index_contender(p, earlier, all[i].item);
        if (explicit)
            index_contender(p, earlier_explicit, all[i].item);
    }
    for (i = 0; i < count; i++)
        if (json_at(all[i].item, "overrides"))
            add_override(p, all[i].item);
}

void planning_finish_precedence(struct planning *p)
{
    widen_prefixes(p);
    if (p->has_priorities)
        apply_priorities(p);
}
