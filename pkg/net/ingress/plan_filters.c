/*
 * The filters of an Ingress, with what they refer to: Middlewares, Secrets with users, and the Services that
 * authenticate. If any of that cannot be had, the Ingress is closed. See plan_internal.h.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/users.h"
#include "ingress/settings.h"

#include <strings.h>

#define MIDDLEWARES_MAX 50 /* of an Ingress, with the members of chains */
/* In haproxy, for each of the two variants of a backend. */
#define FILTER_BYTES (16 << 10)
#define PATTERN_BYTES (64 << 10)
#define NETWORK_BYTES (3 << 10)
#define BYTES_PER_TEXT_BYTE 16
#define USER_BYTES 2000
#define READ_MIDDLEWARE_BYTES (2 << 10)
#define READ_USERS_BYTES (12 << 10)
#define BYTES_PER_CRYPT_US 20 /* haproxy tries each hash when it starts, and that time counts like memory */

/* ---- Middlewares ---- */

json_t *planning_middlewares_by_id(const struct ingress_world *world)
{
    json_t *by_id = json_object(), *middleware;
    const char *key;
    for (enum ingress_kind kind = INGRESS_OLD_MIDDLEWARES; kind <= INGRESS_MIDDLEWARES; kind++) {
        json_object_foreach(world->objects[kind], key, middleware)
        {
            mem_auto char *id = ingress_middleware_id(kube_namespace(middleware), kube_name(middleware));
            json_object_set(json_object_ensure(by_id, id), key, middleware);
        }
    }
    return by_id;
}

/* While the own Middleware of such a name is missing, that of another namespace must not take its place. */
static bool may_be_foreign(const struct planning *p, const char *reference, const json_t *middleware)
{
    mem_auto char *own = ingress_middleware_id(kube_namespace(p->ingress), "");
    return strncmp(reference, own, strlen(own)) != 0 ||
           ingress_setting_lists(p->plan->settings, SETTING_SHARED_MIDDLEWARES, kube_namespace(middleware),
                                 kube_name(middleware));
}

static bool is_own(const struct planning *p, const json_t *middleware)
{
    return p->for_all ? ingress_is_admin_namespace(p->plan->settings, kube_namespace(middleware))
                      : !strcmp(kube_namespace(middleware), kube_namespace(p->ingress));
}

/* "a-b-c" may be a/b-c or a-b/c. The own namespace counts first. */
static const json_t *find_by_id(const struct planning *p, const char *reference, struct err *err)
{
    const char *provider = strchrnul(reference, '@'), *key;
    json_t *candidates = json_object_getn(p->middlewares, reference, (size_t)(provider - reference));
    const json_t *middleware, *own = NULL, *any = NULL;
    size_t own_count = 0;
    if (strcmp(provider, TRAEFIK_PROVIDER) != 0) {
        err_set(err, ERR_INVALID, "a reference must have the form NAMESPACE-NAME" TRAEFIK_PROVIDER);
        return NULL;
    }
    json_object_foreach(candidates, key, middleware)
    {
        any = middleware;
        own = is_own(p, middleware) ? middleware : own;
        own_count += is_own(p, middleware);
    }
    if (own_count == 1)
        return own;
    if (json_object_size(candidates) == 1 && may_be_foreign(p, reference, any))
        return any;
    err_set(err, ERR_NOT_FOUND,
            json_object_size(candidates) > 1 ? "several Middlewares have that name: rename one"
                                             : "it does not exist");
    return NULL;
}

/* An entry of a chain, or of a route. */
static const json_t *find_member(const struct planning *p, const json_t *chain, const json_t *entry,
                                 struct err *err)
{
    const char *name = json_str_or_empty(entry, "name"), *namespace = json_str_or_empty(entry, "namespace");
    if (strchr(name, '@'))
        return find_by_id(p, name, err);
    mem_auto char *key = mem_printf("%s/%s", *namespace ? namespace : kube_namespace(chain), name);
    const json_t *found = json_at(p->world->objects[INGRESS_MIDDLEWARES], key)
                              ?: json_at(p->world->objects[INGRESS_OLD_MIDDLEWARES], key);
    if (!found)
        err_set(err, ERR_NOT_FOUND, "it does not exist");
    return found;
}

/* Such a header may be a credential, which the pods of another namespace would then receive. */
static bool may_reveal(const json_t *filter)
{
    return ingress_filter_type(filter) == FILTER_REQUEST_HEADER && json_at(filter, "value") &&
           strncasecmp(json_str_or_empty(filter, "name"), "X-Forwarded-", strlen("X-Forwarded-")) != 0;
}

static int read_middleware(struct planning *p, const json_t *middleware, struct err *err)
{
    json_auto_t *ignored = json_array();
    const char *namespace = kube_namespace(middleware), *name = kube_name(middleware);
    const size_t first = json_array_size(p->asks.filters);
    const bool trusted =
        p->for_all || is_own(p, middleware) ||
        ingress_setting_lists(p->plan->settings, SETTING_SHARED_MIDDLEWARES, namespace, name);
    if (ingress_middleware_read(p->asks.filters, ignored, middleware, err))
        return ERR_INVALID;
    for (size_t i = first; !trusted && i < json_array_size(p->asks.filters); i++)
        if (may_reveal(json_array_get(p->asks.filters, i)))
            return err_set(err, ERR_FORBIDDEN,
                           "it sets request headers and is in another namespace, so it must be listed in the "
                           "setting " SETTING_SHARED_MIDDLEWARES);
    for (size_t i = 0; i < json_array_size(ignored); i++)
        planning_fault(p, "Unsupported", "%s of Middleware %s/%s has no effect without Traefik",
                       json_or_empty_(json_array_get(ignored, i)), namespace, name);
    return 0;
}

/* *left: how many more may be read, which also ends a chain that contains itself. */
static int add_middleware(struct planning *p, const json_t *middleware, int *left, struct err *err)
{
    const json_t *entry;
    size_t i;
    if (!middleware)
        return ERR_NOT_FOUND;
    if (--*left < 0)
        return err_set(err, ERR_TOO_LARGE, "an Ingress may have %d Middlewares", MIDDLEWARES_MAX);
    /* The time to translate it counts like memory. The last charge may pass the limit. */
    if (!planning_charge(p, "middlewares", READ_MIDDLEWARE_BYTES, p->limit / PLANNING_READ_SHARE))
        return err_set(err, ERR_TOO_LARGE, "the Ingresses of its namespace use too many Middlewares");
    planning_charge(p, "middlewares", (int64_t)json_dumpb(json_at(middleware, "spec"), NULL, 0, JSON_COMPACT),
                    INT64_MAX);
    if (read_middleware(p, middleware, err))
        return ERR_INVALID;
    json_array_foreach(json_at(middleware, "spec", "chain", "middlewares"), i, entry)
    {
        int rc = planning_check_router_middleware(p, kube_namespace(middleware), entry, err)
                     ?: add_middleware(p, find_member(p, middleware, entry, err), left, err);
        if (rc)
            return rc == ERR_TOO_LARGE ? rc
                                       : err_wrap(err, "its member %s", json_str_or_empty(entry, "name"));
    }
    return 0;
}

static int add_middlewares(struct planning *p, const json_t *references, struct err *err)
{
    int left = MIDDLEWARES_MAX;
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        const char *id = json_string_value(reference);
        if (add_middleware(p, id ? find_by_id(p, id, err) : find_member(p, p->ingress, reference, err), &left,
                           err))
            return err_wrap(err, "Middleware %s", id ?: json_str_or_empty(reference, "name"));
    }
    return 0;
}

/* ---- authentication ---- */

static int resolve_users(struct planning *p, json_t *filter, struct err *err)
{
    const char *key = json_str_or_empty(filter, "secret");
    const json_t *secret = planning_use_key(p, INGRESS_SECRETS, key);
    char id[FINGERPRINT_MAX];
    if (!secret)
        return err_set(err, ERR_NOT_FOUND, "Secret %s: it does not exist", key);
    fingerprint(id, key, strlen(key));
    if (!json_at(p->passwords, id)) {
        /* Like certificates, they stay in memory also if the Ingress is refused. */
        if (!planning_charge(p, "read", READ_USERS_BYTES, p->limit / PLANNING_READ_SHARE))
            return err_set(err, ERR_TOO_LARGE, "the Ingresses of its namespace refer to too many Secrets");
        const json_t *found = p->world->users(p->world->arg, secret), *users = json_at(found, "users");
        if (!users)
            return err_set(err, ERR_INVALID, "Secret %s: %s", key, json_str_or_empty(found, "fault"));
        planning_charge(p, "read", (int64_t)json_object_size(users) * USER_BYTES / PLANNING_READ_SHARE,
                        INT64_MAX);
        json_object_set(p->passwords, id, (json_t *)users);
    }
    json_set_str(filter, "users", id);
    return 0;
}

/* A backend in the form of an Ingress', with a namespace, if the host is the DNS name of a Service. */
static json_t *service_at(struct planning *p, const json_t *filter)
{
    const json_t *parts = json_at(filter, "host");
    mem_auto char *host =
        mem_strdup(json_array_size(parts) == 1 ? json_string_value(json_array_get(parts, 0)) : NULL);
    char *rest = host;
    const char *name = strsep(&rest, "."), *namespace = strsep(&rest, "."), *zone = strsep(&rest, ".");
    if (!name || (zone && strcmp(zone, "svc") != 0))
        return NULL;
    const char *home = namespace ?: json_str(filter, "namespace") ?: kube_namespace(p->ingress);
    mem_auto char *key = mem_printf("%s/%s", home, name);
    if (namespace && !zone && !planning_use_key(p, INGRESS_SERVICES, key))
        return NULL;
    return json_pack("{ss ss s{ss s{sO}}}", "namespace", home, "scheme", json_str(filter, "scheme"),
                     "service", "name", name, "port", "number", json_at(filter, "port"));
}

/* With that option, whoever writes Traefik's kinds can reach any Service by an IngressRoute anyway. It gives
 * nothing to the annotations of an Ingress, whose filters have no namespace yet, or to the routes of
 * Gateways. */
static bool may_cross_namespaces(const struct planning *p, const json_t *filter)
{
    return json_bool_at(p->traefik, "allowCrossNamespace") && json_at(filter, "namespace") &&
           !json_at(p->ingress, "spec", "parentRefs");
}

static bool may_ask(const struct planning *p, const json_t *filter, const char *namespace, const char *name)
{
    return (*namespace && json_bool_at(filter, "anyNamespace")) ||
           !strcmp(json_str(filter, "namespace"), namespace) ||
           ingress_setting_lists(p->plan->settings, SETTING_SHARED_SERVICES, namespace, name);
}

static int resolve_authenticator(struct planning *p, json_t *filter, struct err *err)
{
    json_auto_t *backend = service_at(p, filter);
    const char *namespace = json_str(backend, "namespace"), *name = json_str(backend, "service", "name");
    if (may_cross_namespaces(p, filter))
        json_object_set_new(filter, "anyNamespace", json_true());
    if (!p->for_all)
        json_set_str(filter, "namespace", kube_namespace(p->ingress));
    if (!backend) {
        json_array_append_new(p->routed_authenticators,
                              json_pack("{ss sO}", "ingress", p->key, "filter", filter));
        return 0;
    }
    if (!p->for_all && !may_ask(p, filter, namespace, name))
        return err_set(err, ERR_FORBIDDEN,
                       "forward authentication may reach Service %s/%s of another namespace only if the "
                       "setting " SETTING_SHARED_SERVICES
                       " lists it, or from a Middleware with providers.kubernetesCRD.allowCrossNamespace",
                       namespace, name);
    if (json_object_set_new(filter, "backend", planning_backend_name(p, backend)))
        return err_set(err, ERR_NOT_FOUND,
                       "there is no Service %s/%s with that port for forward authentication", namespace,
                       name);
    json_array_append(p->authenticators, backend);
    return 0;
}

static int resolve(struct planning *p, json_t *filter, struct err *err)
{
    switch (ingress_filter_type(filter)) {
    case FILTER_BASIC_AUTH:
        return resolve_users(p, filter, err);
    case FILTER_FORWARD_AUTH:
        return resolve_authenticator(p, filter, err);
    case FILTER_RATE_LIMIT:
    case FILTER_IN_FLIGHT:
        json_set_str(filter, "owner", p->key);
        return 0;
    default:
        return 0;
    }
}

/* first: the index of the first filter that has not been resolved. */
static int resolve_all(struct planning *p, const json_t *references, size_t first, struct err *err)
{
    int rc = add_middlewares(p, references, err);
    json_array_clear(p->authenticators);
    for (size_t i = first; !rc && i < json_array_size(p->asks.filters); i++)
        rc = resolve(p, json_array_get(p->asks.filters, i), err);
    return rc;
}

int planning_add_middlewares(struct planning *p, json_t *filters, const json_t *references, struct err *err)
{
    json_t *of_ingress = p->asks.filters;
    p->asks.filters = filters;
    int rc = resolve_all(p, references, json_array_size(filters), err);
    if (!rc &&
        !planning_charge(p, "served", planning_users_cost(p) + planning_authenticators_cost(p), p->limit))
        rc = err_set(err, ERR_TOO_LARGE, PLANNING_TOO_LARGE);
    if (!rc) {
        planning_add_users(p);
        planning_add_authenticators(p);
    }
    p->asks.filters = of_ingress;
    return rc;
}

int planning_add_shared_middlewares(struct planning *p, const json_t *references, struct err *err)
{
    p->for_all = true;
    const int rc = planning_add_middlewares(p, p->asks.filters, references, err);
    p->for_all = false;
    return rc;
}

void planning_resolve_filters(struct planning *p)
{
    struct err err = {0};
    json_auto_t *references = ingress_words(p->asks.middlewares);
    if (!resolve_all(p, references, 0, &err))
        return;
    p->closed = true;
    planning_fault(p, "Refused", "its paths are blocked: %s", err.message);
}

/* The longest route that a request has on its own host, as haproxy finds it; NULL: none. */
static const json_t *route_for(const struct planning *p, const char *request)
{
    for (size_t len = strlen(request); len > strcspn(request, "/"); len--)
        if (json_object_getn(p->plan->routes, request, len))
            return json_object_getn(p->plan->routes, request, len);
    return NULL;
}

/* Whether a condition or an override for the host may take a request from its route. member: what sorts them.
 */
static bool may_take(const json_t *entries, const char *member, const char *request, const json_t *route)
{
    const int64_t own = json_int_or(0, route, member);
    for (size_t i = 0; json_int_or(own, json_array_get(entries, i), member) < own; i++) {
        const json_t *entry = json_array_get(entries, i), *other = json_at(entry, "route");
        if (other && !strncmp(request, json_string_value(other), json_string_length(other)) &&
            !json_equal(json_at(entry, "backend"), json_at(route, "backend")) &&
            (json_at(entry, "rank") || !json_at(entry, "namespace") ||
             json_equal(json_at(entry, "namespace"), json_at(route, "namespace"))))
            return true;
    }
    return false;
}

/* A subrequest goes by the map of routes alone. Where other rules apply too, it might reach an application
 * that answers anything with 200. The namespace is checked by haproxy, and only explained here. */
static void check_authenticator(struct planning *p, const char *subject, json_t *filter, const char *host)
{
    const char *target = json_or_empty_(json_array_get(json_at(filter, "target"), 0));
    mem_auto char *request = mem_printf("%s:%s%.*s/?", json_str(filter, "scheme"), host,
                                        (int)strcspn(target, "?") % INGRESS_ROUTE_MAX, target);
    const json_t *route = route_for(p, request),
                 *backend = json_at(p->plan->backends, json_str_or_empty(route, "backend"));
    if (may_take(p->plan->conditions, "rank", request, route) ||
        may_take(p->plan->overrides, "order", request, route)) {
        json_set_str(filter, "backend", INGRESS_UNAVAILABLE);
        planning_report(p, subject, "Refused",
                        "its requests fail: several rules may apply to the URL for forward authentication at "
                        "%.253s: name the Service in it",
                        host);
    } else if (!may_ask(p, filter, json_str_or_empty(backend, "namespace"),
                        json_str_or_empty(backend, "service"))) {
        planning_report(p, subject, "Refused",
                        "its requests fail: forward authentication at %.253s does not lead to a Service of "
                        "its namespace, or to one in the setting " SETTING_SHARED_SERVICES,
                        host);
    }
}

/* Only for hosts without variables. */
void planning_check_authenticators(struct planning *p)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(p->routed_authenticators, i, entry)
    {
        json_t *filter = json_at(entry, "filter"), *parts = json_at(filter, "host");
        const char *host = json_array_size(parts) == 1 ? json_string_value(json_array_get(parts, 0)) : NULL;
        if (host)
            check_authenticator(p, json_str(entry, "ingress"), filter, host);
    }
}

/* ---- cost ---- */

int64_t planning_filters_cost(const json_t *filters)
{
    int64_t bytes = 0;
    const json_t *filter;
    size_t i;
    json_array_foreach(filters, i, filter)
    {
        const size_t entries =
            json_array_size(json_at(filter, "networks")) + json_array_size(json_at(filter, "origins"));
        bytes += FILTER_BYTES + (json_at(filter, "pattern") ? PATTERN_BYTES : 0) +
                 ((int64_t)entries * NETWORK_BYTES);
        if (!json_at(filter, "networks"))
            bytes += (int64_t)json_dumpb(filter, NULL, 0, JSON_COMPACT) * BYTES_PER_TEXT_BYTE;
    }
    return bytes;
}

int64_t planning_users_cost(const struct planning *p)
{
    int64_t bytes = 0;
    const json_t *filter, *hash;
    const char *user;
    size_t i;
    json_array_foreach(p->closed ? NULL : p->asks.filters, i, filter)
    {
        const char *id = json_str_or_empty(filter, "users");
        json_object_foreach(json_at(p->plan->users, id) ? NULL : json_at(p->passwords, id), user, hash)
            bytes += USER_BYTES + (ingress_crypt_us(json_or_empty_(hash)) * BYTES_PER_CRYPT_US);
    }
    return bytes;
}

void planning_add_users(struct planning *p)
{
    const json_t *filter;
    size_t i;
    json_array_foreach(p->closed ? NULL : p->asks.filters, i, filter)
    {
        const char *id = json_str_or_empty(filter, "users");
        json_object_set(p->plan->users, id, json_at(p->passwords, id));
    }
}
