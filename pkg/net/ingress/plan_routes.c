/* The routes of a plan. See plan_internal.h. */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/nginx.h"
#include "ingress/path.h"
#include "ingress/path_pattern.h"

#include <stdio.h>

/* For both schemes, in the plan, the maps and haproxy: for a path, and for each byte of host and path. */
#define ROUTE_BYTES 3500
#define ROUTE_BYTES_PER_BYTE 20
#define BEGINNINGS_MAX 100 /* of a namespace on a host */

static const char *const schemes[] = {"http", "https"};

/* ---- routes ---- */

/* place: a route without its scheme. Returns the Ingress of another namespace that has the same host and
 * path, in whatever spelling and type, or NULL. */
static const char *claim_path(struct planning *p, const char *place)
{
    mem_auto char *key = ingress_path_folded(place);
    size_t len = strlen(key);
    while (len && strchr("/?", key[len - 1]))
        key[--len] = '\0';
    return planning_claim(p, CLAIM_PATH, key);
}

static json_t *new_entry(const struct planning *p, const char *backend, bool guarded)
{
    return json_pack("{ss ss sb}", "backend", backend, "ingress", p->key, "guarded", guarded);
}

/* It counts unless a rule has the same route. */
static void add_fallback(struct planning *p, const char *scheme, const char *place, const char *backend,
                         bool guarded)
{
    mem_auto char *route = mem_printf("%s:%s", scheme, place);
    if (!json_object_get(p->fallbacks, route))
        json_object_set_new(p->fallbacks, route, new_entry(p, backend, guarded));
}

/* Keeps requests from a wider rule, unless there is a rule for just this place. */
static void close_place(struct planning *p, const char *place)
{
    add_fallback(p, "http", place, INGRESS_UNAVAILABLE, true);
    add_fallback(p, "https", place, INGRESS_UNAVAILABLE, true);
}

/* For a guarded place whose path another namespace has, perhaps with a rule that fits fewer requests. */
static void note_displaced(struct planning *p, const char *place)
{
    mem_auto char *plain = mem_printf("http:%s", place), *secure = mem_printf("https:%s", place);
    json_set_str(p->displaced, plain, p->key);
    json_set_str(p->displaced, secure, p->key);
}

void planning_rule_free(struct planning_rule *rule)
{
    free(rule->names[0]);
    free(rule->names[1]);
}

static struct planning_rule add_backends(struct planning *p, const char *host, const json_t *backend,
                                         const char *path)
{
    const bool served[] = {p->asks.http || p->asks.redirects, p->asks.https};
    const json_t *outer[] = {planning_outer_filters(p, host, path, false),
                             planning_outer_filters(p, host, path, true)};
    struct planning_rule out = {.guarded = p->closed};
    for (size_t i = 0; i < 2; i++) {
        bool guarded = false;
        if (served[i])
            out.names[i] = i && out.names[0] && outer[0] == outer[1]
                               ? mem_strdup(out.names[0])
                               : planning_add_backend(p, backend, path, outer[i], &guarded);
        out.guarded |= guarded;
    }
    return out;
}

/* routes NULL: another namespace has it, so it only competes by its priority. Returns the Ingress that leads
 * it elsewhere, or NULL. */
static const char *add_route(struct planning *p, json_t *routes, const char *route,
                             const struct planning_rule *rule, const char *backend)
{
    const json_t *there = rule->tests ? NULL : json_object_get(routes, route);
    json_auto_t *entry = routes && !there ? new_entry(p, backend, rule->guarded) : NULL;
    if (entry && rule->tests) {
        json_set_str(entry, "route", route);
        json_object_set_new(entry, "tests", routing_tests_of(route, rule->tests));
        json_array_append(p->plan->conditions, entry);
    } else if (entry) {
        json_object_set(routes, route, entry);
    }
    const bool wins = planning_contend(p, route, rule, backend, entry);
    return there && !wins && strcmp(json_str(there, "backend"), backend) != 0 ? json_str(there, "ingress")
                                                                              : NULL;
}

/* Returns as add_route. */
static const char *add_routes(struct planning *p, json_t *routes, const char *place,
                              const struct planning_rule *rule)
{
    const char *other = NULL;
    for (size_t i = 0; i < 2; i++) {
        mem_auto char *route = mem_printf("%s:%s", schemes[i], place);
        const char *rival = rule->names[i] ? add_route(p, routes, route, rule, rule->names[i]) : NULL;
        other = other ?: rival;
    }
    if (rule->names[1])
        planning_note_https(p, place, rule->guarded);
    return other;
}

/* Rules with different patterns for the host all have the same place. */
static bool has_host_pattern(const char *place, const json_t *tests)
{
    for (size_t i = 0; *place == '/' && i < json_array_size(tests); i++) {
        const json_t *test = json_array_get(tests, i);
        if (routing_test_type(test) == TEST_HOST && !json_at(test, "negated"))
            return true;
    }
    return false;
}

bool planning_add_rule(struct planning *p, const char *place, const struct planning_rule *rule)
{
    const char *rival = has_host_pattern(place, rule->tests) ? NULL : claim_path(p, place);
    const char *other = add_routes(p, rival ? NULL : p->plan->routes, place, rule) ?: rival;
    const size_t end = strcspn(place, "?"),
                 len = end - (place[end - 1] == '/' && strcspn(place, "/") < end - 1);
    if (rival)
        planning_first_time(p->plan->incomplete, p->key);
    if (rival && rule->guarded)
        note_displaced(p, place);
    if (other)
        planning_fault(p, "Conflict", "%.*s is already routed by %s", (int)(len < 300 ? len : 300), place,
                       ingress_subject_title(other).text);
    return !rival;
}

/* A restricted path of an Ingress is not left to a wider rule at the port where it is not served. A rule for
 * the same path, such as a redirect, stays unless it loses to an annotated priority. */
static void close_other_port(struct planning *p, const char *place, const struct planning_rule *rule)
{
    if (!rule->guarded || (p->asks.http && p->asks.https))
        return;
    close_place(p, place);
    const struct planning_rule closed = {
        .guarded = true,
        .widens = rule->widens,
        .priority = kube_annotation(p->ingress, TRAEFIK_PRIORITY) ? rule->priority : PLANNING_LAST_PRIORITY};
    for (size_t i = 0; i < 2; i++) {
        mem_auto char *route = mem_printf("%s:%s", schemes[i], place);
        if (!rule->names[i])
            planning_contend(p, route, &closed, INGRESS_UNAVAILABLE, NULL);
    }
}

/* Beyond a number of them, the whole host counts, which bounds the work of close_beginnings. */
static void note_beginning(struct planning *p, const char *host, const char *place)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(p->ingress), host);
    json_t *places = json_array_ensure(p->beginnings, key);
    if (json_array_size(places) < BEGINNINGS_MAX)
        json_array_append_new(places, json_string(place));
    else
        json_array_set_new(places, 0, json_sprintf("%s/", host));
}

/* For a guarded path that cannot be matched as it is meant: all that begins with its first bytes is closed.
 */
static void close_beginning(struct planning *p, const char *host, const char *path, size_t len)
{
    buf_auto struct buf place = BUF_INIT;
    buf_puts(&place, host);
    ingress_path_put_normal(&place, path, len);
    if (place.len > INGRESS_ROUTE_MAX)
        place.data[INGRESS_ROUTE_MAX] = '\0';
    if (claim_path(p, place.data)) {
        note_displaced(p, place.data);
        return;
    }
    close_place(p, place.data);
    if (ingress_nginx_has_patterns(p->ingress))
        note_beginning(p, host, place.data);
    planning_fault(p, "BadPath",
                   "a restricted path is a pattern or too long, so paths that begin with %.200s are blocked",
                   place.data);
}

/* expanded: the path is known to be no pattern. */
static void add_plain_path(struct planning *p, const char *host, const json_t *rule, struct planning_rule *to,
                           bool expanded)
{
    const char *path = json_str_or_empty(rule, "path"), *type = json_str_or_empty(rule, "pathType");
    const bool exact = !strcmp(type, "Exact"), guarded = to->guarded;
    buf_auto struct buf place = BUF_INIT;
    buf_puts(&place, host);
    ingress_path_put_normal(&place, path, json_string_length(json_at(rule, "path")));
    const int len = (int)place.len;
    const size_t literal = exact || expanded ? strlen(path) : ingress_path_literal(path);
    if (len > INGRESS_ROUTE_MAX) {
        planning_fault(p, "BadPath", "%.60s... is longer than %d bytes", place.data, INGRESS_ROUTE_MAX);
    } else {
        const bool by_segments = !strcmp(type, "Prefix") && place.data[len - 1] != '/';
        to->widens = by_segments && (strstr(ingress_class_of(p->ingress) ?: "", "traefik") ||
                                     ingress_nginx_has_patterns(p->ingress));
        buf_puts(&place, exact ? "/?" : by_segments ? "/" : "");
        if (planning_add_rule(p, place.data, to))
            close_other_port(p, place.data, to);
    }
    if (guarded && (path[literal] || len > INGRESS_ROUTE_MAX))
        close_beginning(p, host, path, literal);
}

static bool is_pattern(const struct planning *p, const json_t *rule)
{
    const char *path = json_str_or_empty(rule, "path");
    return path[ingress_path_literal(path)] && strcmp(json_str_or_empty(rule, "pathType"), "Exact") != 0 &&
           ingress_nginx_has_patterns(p->ingress);
}

static void add_path(struct planning *p, const char *host, const json_t *rule)
{
    const char *path = json_str_or_empty(rule, "path");
    planning_rule_auto struct planning_rule to = add_backends(p, host, json_at(rule, "backend"), path);
    json_auto_t *expanded = is_pattern(p, rule) ? ingress_path_expand(path) : NULL;
    for (size_t i = 0; i < json_array_size(expanded); i++)
        add_plain_path(p, host, json_array_get(expanded, i), &to, true);
    if (expanded)
        return;
    if (is_pattern(p, rule))
        planning_fault(
            p, "BadPath",
            "%.200s matches nothing: a pattern may have only text, groups, alternatives, ?, $ and a "
            "final .*",
            path);
    add_plain_path(p, host, rule, &to, false);
}

/* Of no host it is a last resort, which keeps no other namespace from a rule for "/". Returns as add_route.
 */
static const char *add_default_backend(struct planning *p, const char *host)
{
    mem_auto char *root = mem_printf("%s/", host);
    planning_rule_auto struct planning_rule to =
        add_backends(p, host, json_at(p->ingress, "spec", "defaultBackend"), "/");
    const char *rival = planning_claim(p, CLAIM_DEFAULT, host);
    if (rival)
        return rival;
    if (*host && !planning_rival(p, CLAIM_HOST, host))
        claim_path(p, root);
    to.priority = PLANNING_LAST_PRIORITY;
    const char *other = add_routes(p, p->fallbacks, root, &to);
    close_other_port(p, root, &to);
    return other;
}

static bool claim_host(struct planning *p, const char *host)
{
    if (!planning_claim_host(p, host))
        return false;
    planning_add_client_ca(p, host, host);
    return true;
}

void planning_add_routes(struct planning *p)
{
    const json_t *rules = json_at(p->ingress, "spec", "rules"), *rule, *path;
    const bool has_default = json_at(p->ingress, "spec", "defaultBackend");
    size_t i, k;
    json_array_foreach(rules, i, rule)
    {
        const char *host = json_str_or_empty(rule, "host");
        if (!claim_host(p, host))
            continue;
        json_array_foreach(json_at(rule, "http", "paths"), k, path) add_path(p, host, path);
        planning_add_passthrough(p, rule);
        if (has_default)
            add_default_backend(p, host);
    }
    const char *other = has_default && claim_host(p, "") ? add_default_backend(p, "") : NULL;
    if (other && !json_array_size(rules))
        planning_fault(p, "Conflict", "the default backend is already set by Ingress %s", other);
}

/* A solver of cert-manager has a longer path, and so comes first. */
void planning_add_challenge_route(struct planning *p, const char *host)
{
    mem_auto char *place = mem_printf("%s/.well-known/acme-challenge/", host);
    add_fallback(p, "http", place, INGRESS_CHALLENGE, false);
}

/* ---- after the last Ingress ---- */

/* What an exclusive host has no rule for does not go on to another namespace's rules without a host. */
static void seal_hosts(struct planning *p)
{
    json_t *hosts = p->plan->claims.of[CLAIM_HOST];
    const char *hostless = json_str(hosts, ""), *host;
    const json_t *owner;
    json_object_foreach(hosts, host, owner)
    {
        mem_auto char *wildcard = planning_wildcard_of(host), *root = mem_printf("%s/", host);
        snprintf(p->key, sizeof(p->key), "%s", json_or_empty_(owner));
        if (!planning_is_foreign(p, hostless) || (wildcard && json_at(hosts, wildcard)))
            continue;
        add_fallback(p, "http", root, INGRESS_NOT_FOUND, false);
        add_fallback(p, "https", root, INGRESS_NOT_FOUND, false);
    }
}

/* Whether a rule for the same path fits all requests of a route: the same one, or one of a wider type. */
static bool is_covered(const json_t *routes, const char *route)
{
    for (size_t len = strlen(route); !json_object_getn(routes, route, len); len--)
        if (!strchr("/?", route[len - 1]))
            return false;
    return true;
}

/* They do not count as guarded, which would close the other namespace's spelling of the path, too. */
static void close_displaced(struct planning *p)
{
    const char *route;
    json_t *ingress;
    json_object_foreach(p->displaced, route, ingress)
    {
        if (!is_covered(p->plan->routes, route))
            json_object_set_new(p->plan->routes, route,
                                json_pack("{ss sO sb}", "backend", INGRESS_UNAVAILABLE, "ingress", ingress,
                                          "guarded", false));
    }
}

static void index_entry(json_t *all, const char *route, json_t *entry)
{
    const char *ingress = json_str_or_empty(entry, "ingress"), *place = strchr(route, ':') + 1;
    mem_auto char *namespace = mem_strndup(ingress, strcspn(ingress, "/"));
    mem_auto char *host = mem_strndup(place, strcspn(place, "/"));
    json_array_append(json_array_ensure(json_object_ensure(all, namespace), host), entry);
}

/* A new {namespace: {host: [route or condition]}}. */
static json_t *entries_by_host(const struct ingress_plan *plan)
{
    json_t *all = json_object(), *entry;
    const char *route;
    size_t i;
    json_object_foreach(plan->routes, route, entry) index_entry(all, route, entry);
    json_array_foreach(plan->conditions, i, entry) index_entry(all, json_str_or_empty(entry, "route"), entry);
    return all;
}

/* No priority opens it again. */
static void close_entry(json_t *entry)
{
    json_set_str(entry, "backend", INGRESS_UNAVAILABLE);
    json_object_set_new(entry, "blocked", json_true());
}

static void close_host(json_t *by_host, const char *host)
{
    size_t i;
    json_t *entry;
    json_array_foreach(json_at(by_host, host), i, entry) close_entry(entry);
    json_object_del(by_host, host);
}

/* The paths of an Ingress that is left out are not known to haproxy, so every route of its namespace that
 * could get their requests is closed. That takes no memory, and other namespaces' routes do not lead to its
 * pods. */
static void close_left_out(struct planning *p)
{
    json_auto_t *routes = entries_by_host(p->plan);
    const char *key;
    const json_t *ingress, *rule;
    size_t i;
    json_object_foreach(p->left_out, key, ingress)
    {
        json_t *own = json_at(routes, kube_namespace(ingress));
        json_array_foreach(json_at(ingress, "spec", "rules"), i, rule)
        {
            const char *host = json_str_or_empty(rule, "host");
            mem_auto char *wildcard = planning_wildcard_of(host);
            close_host(own, host);
            close_host(own, wildcard ?: host);
            close_host(own, "");
            /* By its priority, such a rule of an IngressRoute may be meant for any host. */
            while ((!*host || *host == '*') && json_at(ingress, "source") && json_object_size(own))
                close_host(own, json_object_iter_key(json_object_iter(own)));
        }
    }
}

/* An open rule of the same namespace would get the requests that a restricted pattern is meant for. */
static void close_beginnings(struct planning *p)
{
    const char *route;
    json_t *target, *beginning;
    size_t i;
    json_object_foreach(p->plan->routes, route, target)
    {
        const char *ingress = json_str_or_empty(target, "ingress"), *place = strchr(route, ':') + 1;
        mem_auto char *key =
            mem_printf("%.*s/%.*s", (int)strcspn(ingress, "/"), ingress, (int)strcspn(place, "/"), place);
        if (json_bool_at(target, "guarded") || !strcmp(json_str(target, "backend"), INGRESS_CHALLENGE))
            continue;
        json_array_foreach(json_at(p->beginnings, key), i, beginning)
        {
            if (!strncmp(place, json_string_value(beginning), json_string_length(beginning)))
                close_entry(target);
        }
    }
}

void planning_finish_routes(struct planning *p)
{
    if (p->world->exclusive_hosts)
        seal_hosts(p);
    json_object_update_missing(p->plan->routes, p->fallbacks);
    close_displaced(p);
    if (json_object_size(p->beginnings))
        close_beginnings(p);
    if (json_object_size(p->left_out))
        close_left_out(p);
}

/* ---- cost ---- */

int64_t planning_route_cost(const json_t *host, const json_t *path)
{
    buf_auto struct buf normal = BUF_INIT;
    ingress_path_put_normal(&normal, json_or_empty_(path), json_string_length(path));
    size_t len = json_string_length(host) + (normal.len < INGRESS_ROUTE_MAX ? normal.len : INGRESS_ROUTE_MAX);
    return ROUTE_BYTES + ((int64_t)len * ROUTE_BYTES_PER_BYTE);
}

static int64_t path_cost(const struct planning *p, const json_t *host, const json_t *rule)
{
    json_auto_t *expanded = is_pattern(p, rule) ? ingress_path_expand(json_str_or_empty(rule, "path")) : NULL;
    return planning_route_cost(host, json_at(rule, "path")) * (int64_t)(json_array_size(expanded) ?: 1);
}

int64_t planning_routes_cost(const struct planning *p)
{
    const bool has_default = json_at(p->ingress, "spec", "defaultBackend");
    const json_t *rule, *path;
    size_t i, k;
    int64_t bytes = has_default ? planning_route_cost(NULL, NULL) : 0;
    json_array_foreach(json_at(p->ingress, "spec", "rules"), i, rule)
    {
        const json_t *host = json_at(rule, "host"), *paths = json_at(rule, "http", "paths");
        if (has_default || !json_array_size(paths))
            bytes += planning_route_cost(host, NULL);
        json_array_foreach(paths, k, path) bytes += bytes <= p->limit ? path_cost(p, host, path) : 0;
    }
    return bytes;
}
