/* Turns IngressRoutes and IngressRouteTCPs into routers, and adds those to the plan. See plan_internal.h. */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "codec/json_texts.h"
#include "ingress/filter/middleware.h"
#include "ingress/mirror.h"
#include "ingress/settings.h"
#include "ingress/traefik/rule.h"
#include "ingress/traefik/values.h"
#include "quarantine/quarantine.h"

#define ROUTE_BYTES 1000 /* for reading one, and for each of its alternatives */

/* Any Traefik reads those without a class, whatever its IngressClass is called. */
bool ingress_route_is_ours(const json_t *route, const json_t *classes)
{
    const char *name;
    const json_t *class;
    if (*(ingress_class_of(route) ?: ""))
        return ingress_is_ours(route, classes);
    json_object_foreach((json_t *)classes, name, class)
    {
        if (!strcmp(json_str_or_empty(class, "spec", "controller"), TRAEFIK_CONTROLLER))
            return false;
    }
    return true;
}

int traefik_check_fields(struct planning *p, const json_t *object, const char *known,
                         const char *without_effect, struct err *err)
{
    const char *name;
    const json_t *value;
    if (object && !json_is_null(object) && !json_is_object(object))
        return err_set(err, ERR_INVALID, "an object is expected, with fields of:%s", known);
    json_object_foreach((json_t *)object, name, value)
    {
        mem_auto char *word = mem_printf(" %s ", name);
        if (strstr(known, word) || kube_equal(value, NULL))
            continue;
        if (!strstr(without_effect, word))
            return err_set(err, ERR_INVALID, "the field %.60s is not supported", name);
        planning_fault(p, "Unsupported", "%s has no effect without Traefik", name);
    }
    return 0;
}

int traefik_check_reference(const struct planning *p, const char *own, const json_t *reference,
                            struct err *err)
{
    const char *name = json_str_or_empty(reference, "name"),
               *namespace = json_str_or_empty(reference, "namespace");
    if (json_bool_at(p->traefik, "allowCrossNamespace") ||
        (!strstr(name, TRAEFIK_PROVIDER) && (!*namespace || !strcmp(namespace, own))))
        return 0;
    return err_set(err, ERR_FORBIDDEN,
                   "the reference to %.200s needs providers.kubernetesCRD.allowCrossNamespace in the "
                   "HelmChartConfig " TRAEFIK_CONFIG_KEY,
                   name);
}

int planning_check_router_middleware(const struct planning *p, const char *own, const json_t *reference,
                                     struct err *err)
{
    if (!json_at(p->ingress, "parsed") || ingress_setting_lists(p->plan->settings, SETTING_SHARED_MIDDLEWARES,
                                                                json_str_or_empty(reference, "namespace"),
                                                                json_str_or_empty(reference, "name")))
        return 0;
    return traefik_check_reference(p, own, reference, err);
}

/* ---- reading ---- */

static bool is_tcp(enum ingress_kind kind)
{
    return kind == INGRESS_TCP_ROUTES || kind == INGRESS_OLD_TCP_ROUTES;
}

/* Adds its hosts to a set. */
static json_t *parse_route(struct planning *p, enum ingress_kind kind, const json_t *route, json_t *hosts)
{
    const char *version = json_str(route, "syntax") ?: json_str_or_empty(p->traefik, "syntax");
    const struct traefik_syntax syntax = {
        kind == INGRESS_OLD_ROUTES || kind == INGRESS_OLD_TCP_ROUTES || !strcmp(version, "v2"), is_tcp(kind)};
    int64_t cost = 0;
    struct err err;
    json_auto_t *all = traefik_rule_parse(json_str_or_empty(route, "match"), syntax, &cost, &err);
    json_t *alternatives = json_array(), *tests;
    size_t i;
    json_array_foreach(all, i, tests)
    {
        mem_auto char *place = traefik_rule_take_place(tests),
                      *host = mem_strndup(place, strcspn(place, "/"));
        planning_first_time(hosts, host);
        json_array_append_new(alternatives, json_pack("{ss ss sO*}", "place", place, "host", host, "tests",
                                                      json_array_size(tests) ? tests : NULL));
        cost += ROUTE_BYTES + (int64_t)strlen(place);
    }
    planning_charge(p, "rules", cost, INT64_MAX);
    return json_pack("{so so*}", "alternatives", alternatives, "blocked",
                     err.code ? planning_text("match: %s", err.message) : NULL);
}

/* NULL: the namespace has too many. The last charge may pass the limit. */
static json_t *parse_routes(struct planning *p, enum ingress_kind kind, json_t *hosts)
{
    json_auto_t *parsed = json_array();
    const json_t *route;
    size_t i;
    json_array_foreach(json_at(p->ingress, "spec", "routes"), i, route)
    {
        if (!planning_charge(p, "rules", ROUTE_BYTES, p->limit / PLANNING_READ_SHARE))
            return NULL;
        json_array_append_new(parsed, parse_route(p, kind, route, hosts));
    }
    return json_incref(parsed);
}

/* As the annotation has them; "": the default ones. NULL: it has none that exists here. */
static const char *entry_points_of(struct planning *p, const json_t *spec)
{
    const json_t *names = json_at(spec, "entryPoints");
    const bool tls = json_is_object(json_at(spec, "tls")), web = json_has_text(names, "web"),
               secure = json_has_text(names, "websecure");
    if (kube_equal(names, NULL))
        return "";
    if (!secure && (!web || tls)) {
        planning_fault(p, "Refused",
                       "it is not served: it needs the entry point websecure, or web without tls");
        return NULL;
    }
    if (json_array_size(names) > (size_t)web + secure)
        planning_fault(p, "Unsupported", "only the entry points web and websecure serve HTTP");
    return web && secure ? "web,websecure" : traefik_entry_points[secure];
}

/* As the annotation has it; NULL: none. */
static json_t *option_of(const json_t *object)
{
    const json_t *reference = json_at(object, "spec", "tls", "options");
    const char *name = json_str_or_empty(reference, "name"),
               *namespace = json_str_or_empty(reference, "namespace");
    if (!*name || !strcmp(name, "default"))
        return NULL;
    mem_auto char *id = ingress_middleware_id(*namespace ? namespace : kube_namespace(object), name);
    return strchr(name, '@') ? json_string(name) : json_sprintf("%s" TRAEFIK_PROVIDER, id);
}

static json_t *metadata_of(const json_t *object, const char *entry_points)
{
    const json_t *tls = json_at(object, "spec", "tls");
    return json_pack("{ss ss ss s{ss ss* so* ss* ss*}}", "namespace", kube_namespace(object), "name",
                     kube_name(object), "uid", kube_uid(object), "annotations",
                     TRAEFIK_ANNOTATION "router.entrypoints", entry_points, TRAEFIK_ANNOTATION "router.tls",
                     json_is_object(tls) ? "true" : NULL, TRAEFIK_TLS_OPTIONS, option_of(object),
                     TRAEFIK_ANNOTATION "router.tls.certresolver", json_str(tls, "certResolver"),
                     INGRESS_ACME_ANNOTATION, kube_annotation(object, INGRESS_ACME_ANNOTATION));
}

/* For a rule without a host, the certificate counts for the names that it has. */
static json_t *spec_of(const json_t *object, json_t *hosts, bool tcp)
{
    const char *secret = json_str_or_empty(object, "spec", "tls", "secretName"), *host;
    json_auto_t *names = json_array();
    json_t *rules = json_array(), *entries = json_array(), *value;
    json_object_foreach(hosts, host, value)
    {
        if (*host || !tcp)
            json_array_append_new(rules, json_pack("{ss}", "host", host));
        if (*host)
            json_array_append_new(names, json_string(host));
    }
    if (*secret && json_array_size(names))
        json_array_append_new(entries, json_pack("{ss sO}", "secretName", secret, "hosts", names));
    if (*secret && json_object_get(hosts, ""))
        json_array_append_new(entries, json_pack("{ss}", "secretName", secret));
    return json_pack("{ss so so}", "ingressClassName", "traefik", "rules", rules, "tls", entries);
}

static int check_spec(struct planning *p, const json_t *spec, struct err *err)
{
    const json_t *tls = json_at(spec, "tls");
    if (!json_is_array(json_at(spec, "routes")))
        return err_set(err, ERR_INVALID, "spec.routes has to be a list");
    return traefik_check_fields(p, spec, " entryPoints ingressClassName routes tls ", "", err)
        ?: traefik_check_fields(p, tls, " certResolver options passthrough secretName store ", " domains ", err)
        ?: traefik_check_fields(p, json_at(tls, "options"), " name namespace ", "", err)
        ?: traefik_check_reference(p, kube_namespace(p->ingress), json_at(tls, "options"), err);
}

/* A route with a parent gets only the requests of that, which has no services and so is blocked. */
static void read_router(struct planning *p, enum ingress_kind kind, json_t *object)
{
    quarantine_auto struct quarantine_mark mark = quarantine_begin(
        &(struct quarantine_work){"ingress controller", ingress_resource_of(kind), .object = object});
    const json_t *spec = json_at(object, "spec");
    struct err err;
    planning_take_up(p, kind, object);
    json_object_set_new(p->plan->carried, p->key, json_false());
    if (json_array_size(json_at(spec, "parentRefs"))) {
        planning_fault(p, "Refused", "it is not served: parentRefs is not supported");
        return;
    }
    json_auto_t *ports = is_tcp(kind) ? traefik_choose_ports(p) : NULL;
    json_object_set(p->plan->ports, p->key, ports);
    const char *entry_points = ports ? "websecure" : entry_points_of(p, spec);
    if (!entry_points || (ports && !json_array_size(ports)))
        return;
    json_auto_t *hosts = json_object(), *parsed = mark.refused ? NULL : parse_routes(p, kind, hosts);
    if (!parsed)
        planning_first_time(hosts, "");
    json_t *router =
        json_pack("{so so si sO sO* sO* so*}", "metadata", metadata_of(object, entry_points), "spec",
                  spec_of(object, hosts, ports), "source", kind, "object", object, "parsed", parsed, "ports",
                  ports, "blocked", check_spec(p, spec, &err) ? planning_text("%s", err.message) : NULL);
    json_array_append_new(p->routers, router);
    p->has_priorities = true;
    p->ingress = router;
    /* Only a route at port 443 has a say in the TLS options of its host. */
    if (ports ? ingress_ports_have(ports, INGRESS_HTTPS_PORT) : strcmp(entry_points, "web") != 0)
        planning_read_host_requirements(p);
}

static void refuse_udp(struct planning *p, enum ingress_kind kind, json_t *object)
{
    planning_take_up(p, kind, object);
    json_object_set_new(p->plan->carried, p->key, json_false());
    json_object_set_new(p->plan->ports, p->key, json_array());
    planning_fault(p, "Refused",
                   "it is not served: the ingress has no UDP. Use a Service of type LoadBalancer");
}

void planning_read_routers(struct planning *p)
{
    json_t *const *objects = p->world->objects;
    for (enum ingress_kind kind = INGRESS_ROUTES; kind <= INGRESS_OLD_UDP_ROUTES; kind++) {
        const json_t *newer = objects[kind - ((kind - INGRESS_ROUTES) % 2)];
        size_t count;
        mem_auto const char **keys = planning_keys_by_age(objects[kind], &count);
        for (size_t i = 0; i < count && p->total <= INGRESS_TOTAL_BYTES; i++) {
            json_t *object = json_object_get(objects[kind], keys[i]);
            if ((newer == objects[kind] || !json_object_get(newer, keys[i])) &&
                ingress_route_is_ours(object, objects[INGRESS_CLASSES]))
                (kind < INGRESS_UDP_ROUTES ? read_router : refuse_udp)(p, kind, object);
        }
    }
}

/* ---- adding ---- */

static void add_router(struct planning *p, const json_t *router)
{
    const enum ingress_kind kind = (enum ingress_kind)json_int_or(0, router, "source");
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){
        "ingress controller", ingress_resource_of(kind), .object = json_at(router, "object")});
    planning_take_up(p, kind, router);
    if (mark.refused || !json_at(router, "parsed")) {
        planning_fault(p, "TooLarge",
                       "it is in quarantine, or its namespace has too many rules: all routes that it might "
                       "restrict are blocked");
        planning_leave_out(p);
        return;
    }
    planning_begin_ingress(p);
    if (json_at(router, "blocked")) {
        planning_fault(p, "Refused", "its routes are blocked: %s", json_str(router, "blocked"));
        p->closed = true;
    }
    if (planning_charge(p, "served", traefik_routes_cost(p) + planning_certificates_cost(p), p->limit)) {
        traefik_add_routes(p, is_tcp(kind));
        if (!is_tcp(kind) || !json_bool_at(router, "object", "spec", "tls", "passthrough"))
            planning_add_certificates(p);
    } else {
        planning_fault(p, "TooLarge", "its hosts are blocked for its namespace: " PLANNING_TOO_LARGE);
        planning_leave_out(p);
    }
    planning_end_ingress(p);
}

void planning_add_routers(struct planning *p)
{
    for (size_t i = 0; i < json_array_size(p->routers) && p->total <= INGRESS_TOTAL_BYTES; i++)
        add_router(p, json_array_get(p->routers, i));
}
