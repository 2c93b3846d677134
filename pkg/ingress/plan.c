/* See plan.h. Ingresses are taken from the oldest on, and what one has is not given to a later one. */
#include "ingress/plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <arpa/inet.h>
#include <stdarg.h>

#define TRAEFIK "traefik.ingress.kubernetes.io/"
#define ROUTE_MAX 2048 /* haproxy would read a very long line as two */

struct planning {
    struct ingress_plan *plan;
    const struct ingress_world *world;
    json_t *slices;    /* by the key of their Service */
    json_t *fallbacks; /* routes of default backends, which count where no rule does */
    json_t *secured;   /* host: the key of its Secret */
    /* The Ingress at hand. */
    const json_t *ingress;
    char key[KUBE_KEY_MAX];
    bool http, https, redirects;
    bool refused; /* its routes lead nowhere, rather than to a wider rule of another Ingress */
};

#define fault(p, ...) ingress_plan_fault((p)->plan, (p)->key, __VA_ARGS__)

static bool is(const char *text, const char *wanted)
{
    return text && !strcmp(text, wanted);
}

void ingress_plan_fault(struct ingress_plan *plan, const char *ingress, const char *reason,
                        const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_t *message = json_vsprintf(format, args);
    va_end(args);
    json_array_append_new(plan->faults,
                          json_pack("{ss ss so*}", "ingress", ingress, "reason", reason, "message", message));
}

/* The names "katena" and "traefik" are ours without an object, so that Traefik's chart can bring its own. */
bool ingress_is_ours(const json_t *ingress, const json_t *classes)
{
    const char *name = kube_annotation(ingress, "kubernetes.io/ingress.class")
                           ?: json_str(ingress, "spec", "ingressClassName");
    const json_t *class = name ? json_object_get(classes, name) : NULL;
    if (class)
        return is(json_str(class, "spec", "controller"), INGRESS_CONTROLLER);
    if (name)
        return is(name, "katena") || is(name, "traefik");
    json_object_foreach((json_t *)classes, name, class)
    {
        if (is(kube_annotation(class, "ingressclass.kubernetes.io/is-default-class"), "true") &&
            !is(json_str(class, "spec", "controller"), INGRESS_CONTROLLER))
            return false;
    }
    return true;
}

/* ---- backends ---- */

/* A Service or a Secret beside the Ingress. */
static const json_t *use(struct planning *p, enum ingress_kind kind, const char *name)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(p->ingress), name);
    json_object_set_new(p->plan->used, key, json_true());
    return json_object_get(p->world->objects[kind], key);
}

static const json_t *find_port(const json_t *ports, const char *name, int64_t number)
{
    size_t i;
    const json_t *port;
    json_array_foreach(ports, i, port)
    {
        bool meant =
            number ? json_int_or(0, port, "port") == number : is(json_str_or_empty(port, "name"), name);
        if (meant && is(json_str(port, "protocol") ?: "TCP", "TCP"))
            return port;
    }
    return NULL;
}

static const char *protocol_of(const json_t *service, const json_t *port)
{
    const char *said =
        kube_annotation(service, TRAEFIK "service.serversscheme") ?: json_str(port, "appProtocol");
    if (is(said, "h2c") || is(said, "kubernetes.io/h2c") || is(said, "grpc"))
        return "h2c";
    if (said)
        return is(said, "https") || is(said, "kubernetes.io/wss") ? "https" : "http";
    bool secure = json_int_or(0, port, "port") == INGRESS_HTTPS_PORT ||
                  !strncmp(json_str_or_empty(port, "name"), "https", 5);
    return secure ? "https" : "http";
}

static void add_servers(json_t *servers, const json_t *slice, const char *port_name, const char *condition)
{
    int64_t port = json_int_or(0, find_port(json_at(slice, "ports"), port_name, 0), "port");
    bool six = is(json_str(slice, "addressType"), "IPv6");
    size_t i;
    const json_t *endpoint;
    if (port < 1 || port > UINT16_MAX)
        return;
    json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
    {
        const char *address = json_or_empty_(json_array_get(json_at(endpoint, "addresses"), 0));
        const json_t *fit =
            json_at(endpoint, "conditions", condition) ?: json_at(endpoint, "conditions", "ready");
        struct in6_addr bytes;
        if (json_is_false(fit) || inet_pton(six ? AF_INET6 : AF_INET, address, &bytes) != 1)
            continue;
        mem_auto char *name = mem_printf("%s_%d", address, (int)port);
        json_object_set_new(servers, name, json_sprintf(six ? "[%s]:%d" : "%s:%d", address, (int)port));
    }
}

/* Those that are ready, else those that still serve while they end. A pod counts once: in the Service's first
 * family, unless that has none. */
static json_t *servers_of(const struct planning *p, const json_t *service, const json_t *port)
{
    static const struct {
        const char *condition;
        bool first_family;
    } choices[] = {{"ready", true}, {"ready", false}, {"serving", true}, {"serving", false}};
    const char *family = json_or_empty_(json_array_get(json_at(service, "spec", "ipFamilies"), 0));
    json_t *servers = json_object(), *slice;
    char key[KUBE_KEY_MAX];
    kube_key(key, service);
    for (size_t c = 0, i; c < sizeof(choices) / sizeof(*choices) && !json_object_size(servers); c++) {
        json_array_foreach(json_object_get(p->slices, key), i, slice)
        {
            if (is(json_str(slice, "addressType"), family) == choices[c].first_family)
                add_servers(servers, slice, json_str_or_empty(port, "name"), choices[c].condition);
        }
    }
    return servers;
}

/* The port of a Service that a backend means; NULL after a fault. */
static const json_t *resolve(struct planning *p, const json_t *backend, const json_t **service)
{
    const char *name = json_str(backend, "service", "name");
    const char *port_name = json_str_or_empty(backend, "service", "port", "name");
    int64_t number = json_int_or(0, backend, "service", "port", "number");
    *service = name ? use(p, INGRESS_SERVICES, name) : NULL;
    const json_t *port = find_port(json_at(*service, "spec", "ports"), port_name, number);
    if (!name)
        fault(p, "BadBackend", "only a Service can be a backend");
    else if (!*service)
        fault(p, "BadBackend", "there is no Service %s", name);
    else if (is(json_str(*service, "spec", "type"), "ExternalName"))
        fault(p, "BadBackend", "Service %s is an ExternalName: use one with an EndpointSlice", name);
    else if (!port && number)
        fault(p, "BadBackend", "Service %s has no TCP port %d", name, (int)number);
    else if (!port)
        fault(p, "BadBackend", "Service %s has no TCP port named %s", name, port_name);
    else
        return port;
    return NULL;
}

/* Returns its name, which the caller frees. */
static char *add_backend(struct planning *p, const json_t *backend)
{
    const json_t *service = NULL, *port = p->refused ? NULL : resolve(p, backend, &service);
    if (!port)
        return mem_strdup(INGRESS_UNAVAILABLE);
    const char *protocol = protocol_of(service, port);
    char *name = mem_printf("%s_%s_%d_%s", kube_namespace(service), kube_name(service),
                            (int)json_int_or(0, port, "port"), protocol);
    if (!json_object_get(p->plan->backends, name))
        json_object_set_new(
            p->plan->backends, name,
            json_pack("{ss so}", "protocol", protocol, "servers", servers_of(p, service, port)));
    return name;
}

/* ---- routes ---- */

/* Returns the Ingress that leads it elsewhere already, or NULL. */
static const char *add_route(struct planning *p, json_t *routes, const char *scheme, const char *place,
                             const char *backend)
{
    mem_auto char *route = mem_printf("%s:%s", scheme, place);
    const json_t *there = json_object_get(routes, route);
    if (!there)
        json_object_set_new(routes, route, json_pack("{ss ss}", "backend", backend, "ingress", p->key));
    return is(json_str(there, "backend"), backend) ? NULL : json_str(there, "ingress");
}

static const char *add_routes(struct planning *p, json_t *routes, const char *place, const json_t *backend)
{
    mem_auto char *name = add_backend(p, backend);
    const char *plain = p->http || p->redirects
                            ? add_route(p, routes, "http", place, p->redirects ? INGRESS_TO_HTTPS : name)
                            : NULL;
    const char *secure = p->https ? add_route(p, routes, "https", place, name) : NULL;
    return plain ?: secure;
}

/* As a client sends it. */
static void put_path(struct buf *out, const json_t *path)
{
    const char *text = json_or_empty_(path);
    if (*text != '/')
        buf_putc(out, '/');
    for (size_t i = 0; i < json_string_length(path); i++) {
        unsigned char c = (unsigned char)text[i];
        buf_printf(out, c <= ' ' || c > '~' || strchr("\"#<>?", c) ? "%%%02X" : "%c", c);
    }
}

static void add_path(struct planning *p, const char *host, const json_t *path)
{
    buf_auto struct buf place = BUF_INIT;
    buf_puts(&place, host);
    put_path(&place, json_at(path, "path"));
    int len = (int)place.len;
    if (len > ROUTE_MAX) {
        fault(p, "BadPath", "%.60s... is longer than %d bytes", place.data, ROUTE_MAX);
        return;
    }
    if (is(json_str(path, "pathType"), "Exact"))
        buf_puts(&place, "/?");
    else if (is(json_str(path, "pathType"), "Prefix") && place.data[len - 1] != '/')
        buf_putc(&place, '/');
    const char *other = add_routes(p, p->plan->routes, place.data, json_at(path, "backend"));
    if (other)
        fault(p, "Conflict", "%.*s goes where Ingress %s has said before", len, place.data, other);
}

static void add_rules(struct planning *p)
{
    const json_t *fallback = json_at(p->ingress, "spec", "defaultBackend"), *rule, *path;
    size_t i, k;
    json_array_foreach(json_at(p->ingress, "spec", "rules"), i, rule)
    {
        const char *host = json_str_or_empty(rule, "host");
        mem_auto char *root = mem_printf("%s/", host);
        json_array_foreach(json_at(rule, "http", "paths"), k, path) add_path(p, host, path);
        if (fallback)
            add_routes(p, p->fallbacks, root, fallback);
    }
    const char *other = fallback ? add_routes(p, p->fallbacks, "/", fallback) : NULL;
    if (other && !json_array_size(json_at(p->ingress, "spec", "rules")))
        fault(p, "Conflict", "the default backend is that of Ingress %s", other);
}

/* ---- certificates ---- */

static json_t *claim_hosts(struct planning *p, const json_t *hosts, const json_t *secret)
{
    json_t *claimed = json_array(), *host;
    char key[KUBE_KEY_MAX];
    size_t i;
    kube_key(key, secret);
    json_array_foreach(hosts, i, host)
    {
        const char *name = json_or_empty_(host), *other = json_str(p->secured, name);
        if (!other) {
            json_set_str(p->secured, name, key);
            json_array_append(claimed, host);
        } else if (!is(other, key)) {
            fault(p, "Conflict", "%s has the certificate of an older Ingress", name);
        }
    }
    return claimed;
}

static void add_certificate(struct planning *p, const json_t *tls)
{
    const char *name = json_str_or_empty(tls, "secretName");
    if (!*name)
        return;
    const json_t *secret = use(p, INGRESS_SECRETS, name);
    const json_t *found = secret ? p->world->certificate(p->world->arg, secret) : NULL;
    if (!json_at(found, "pem")) {
        fault(p, "BadCertificate", "Secret %s: %s", name, json_str(found, "fault") ?: "it is not there");
        return;
    }
    json_auto_t *hosts = claim_hosts(p, json_at(tls, "hosts"), secret);
    if (json_array_size(hosts) || !json_array_size(json_at(tls, "hosts")))
        json_array_append_new(p->plan->certificates,
                              json_pack("{sO sO}", "pem", json_at(found, "pem"), "hosts", hosts));
}

/* ---- Ingresses ---- */

static void read_entry_points(struct planning *p)
{
    mem_auto char *list =
        mem_strdup(kube_annotation(p->ingress, TRAEFIK "router.entrypoints") ?: "web,websecure");
    char *rest = NULL;
    p->http = p->https = false;
    for (const char *name = strtok_r(list, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest)) {
        p->http |= is(name, "web") && !is(kube_annotation(p->ingress, TRAEFIK "router.tls"), "true");
        p->https |= is(name, "websecure");
    }
    p->redirects = is(kube_annotation(p->ingress, "katena.io/ssl-redirect"), "true");
}

/* False: without what it asks of Traefik, a login perhaps, it might let in whom it should not. */
static bool read_annotations(struct planning *p)
{
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(p->ingress, "metadata", "annotations"), name, value)
    {
        if (strncmp(name, TRAEFIK, strlen(TRAEFIK)) != 0 || !json_string_length(value))
            continue;
        const char *what = name + strlen(TRAEFIK);
        if (is(what, "router.middlewares") || is(what, "router.tls.options") ||
            is(what, "router.pathmatcher")) {
            fault(p, "Refused", "%s takes Traefik itself: install its chart, or remove the annotation", name);
            return false;
        }
        if (!is(what, "router.entrypoints") && !is(what, "router.tls"))
            fault(p, "Unsupported", "%s has no effect without Traefik itself", name);
    }
    if (!p->http && !p->https)
        fault(p, "Refused", "it is for no entry point that there is: web without TLS, websecure with it");
    return p->http || p->https;
}

static void add_ingress(struct planning *p, const json_t *ingress)
{
    size_t i;
    const json_t *tls;
    p->ingress = ingress;
    kube_key(p->key, ingress);
    read_entry_points(p);
    p->refused = !read_annotations(p);
    json_object_set_new(p->plan->carried, p->key, json_boolean(!p->refused));
    add_rules(p);
    json_array_foreach(json_at(ingress, "spec", "tls"), i, tls) add_certificate(p, tls);
}

static int by_age(const void *a, const void *b, void *ingresses)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    return strcmp(json_str_or_empty(ingresses, x, "metadata", "creationTimestamp"),
                  json_str_or_empty(ingresses, y, "metadata", "creationTimestamp"))
               ?: strcmp(x, y);
}

static json_t *slices_by_service(json_t *slices)
{
    json_t *all = json_object(), *slice;
    const char *key;
    json_object_foreach(slices, key, slice)
    {
        mem_auto char *service =
            mem_printf("%s/%s", kube_namespace(slice), kube_label(slice, INGRESS_SLICE_LABEL) ?: "");
        json_array_append(json_array_ensure(all, service), slice);
    }
    return all;
}

void ingress_plan_make(struct ingress_plan *plan, const struct ingress_world *world)
{
    *plan = (struct ingress_plan){.carried = json_object(),
                                  .routes = json_object(),
                                  .backends = json_object(),
                                  .certificates = json_array(),
                                  .faults = json_array(),
                                  .used = json_object()};
    json_auto_t *slices = slices_by_service(world->objects[INGRESS_SLICES]);
    json_auto_t *fallbacks = json_object(), *secured = json_object();
    struct planning p = {
        .plan = plan, .world = world, .slices = slices, .fallbacks = fallbacks, .secured = secured};
    json_t *ingresses = world->objects[INGRESS_INGRESSES];
    size_t count;
    mem_auto const char **keys = json_sorted_keys(ingresses, &count);
    if (count)
        qsort_r(keys, count, sizeof(*keys), by_age, ingresses);
    for (size_t i = 0; i < count; i++) {
        const json_t *ingress = json_object_get(ingresses, keys[i]);
        if (ingress_is_ours(ingress, world->objects[INGRESS_CLASSES]))
            add_ingress(&p, ingress);
    }
    json_object_update_missing(plan->routes, fallbacks);
}

void ingress_plan_free(struct ingress_plan *plan)
{
    json_decref(plan->carried);
    json_decref(plan->routes);
    json_decref(plan->backends);
    json_decref(plan->certificates);
    json_decref(plan->faults);
    json_decref(plan->used);
}
