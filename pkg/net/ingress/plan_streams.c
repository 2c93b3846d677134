/* Connections that go to a Service without HTTP: at port 443 by their TLS server name, and at the ports of
 * other entry points also without one. See plan_internal.h. */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/nginx.h"

#include <stdio.h>

bool ingress_ports_have(const json_t *ports, int port)
{
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_integer_value(json_array_get(ports, i)) == port)
            return true;
    return false;
}

bool ingress_plan_is_entry_point(const struct ingress_plan *plan, int port)
{
    mem_auto char *name = mem_printf("%d", port);
    return json_bool_at(plan->sockets, name, "entryPoint");
}

static bool is_catch_all(const char *host)
{
    return !*host || !strcmp(host, ROUTING_PLAIN);
}

static void report_conflict(struct planning *p, const char *host, int port, const char *other)
{
    planning_lose(p, "connections for %s at port %d stay with %s", is_catch_all(host) ? "any host" : host,
                  port, ingress_subject_title(other).text);
}

/* A stream takes all paths of a host, so a namespace that only shares the host cannot have one. Likewise,
 * only the namespace that had a port first can take all of its connections. The claim is a path that no HTTP
 * rule can have. */
static const char *find_owner(struct planning *p, const char *host, int port)
{
    mem_auto char *claim = mem_printf(":%d", port);
    const char *of_host = is_catch_all(host) ? NULL : planning_host_owner(p, host);
    if (of_host || port == INGRESS_HTTPS_PORT)
        return of_host;
    const char *of_port = planning_claim(p, CLAIM_PATH, claim);
    return is_catch_all(host) ? of_port : NULL;
}

/* Before the Gateways are added, so that none gets it as a node port. */
static void open_entry_point(struct planning *p, int port)
{
    mem_auto char *name = mem_printf("%d", port);
    json_object_update_new(json_object_ensure(p->plan->sockets, name),
                           json_pack("{si ss sb sb}", "port", port, "owner", "entry point", "entryPoint",
                                     true, "passthrough", true));
}

void planning_add_stream(struct planning *p, const char *host, int port, const char *target, int64_t priority)
{
    mem_auto char *key = mem_printf("%s:%d", host, port);
    const json_t *there = json_object_get(p->streams, key);
    const char *other = find_owner(p, host, port);
    if (!other && there && json_int_or(0, there, "priority") >= priority)
        other = json_str(there, "ingress");
    if (other) {
        report_conflict(p, host, port, other);
        return;
    }
    json_object_set_new(p->streams, key,
                        json_pack("{ss si ss ss sI}", "host", host, "port", port, "backend", target,
                                  "ingress", p->key, "priority", (json_int_t)priority));
    if (port != INGRESS_HTTPS_PORT)
        open_entry_point(p, port);
}

void planning_note_https(struct planning *p, const char *place, bool guarded)
{
    mem_auto char *key = mem_printf("%s/%.*s", kube_namespace(p->ingress), (int)strcspn(place, "/"), place);
    json_object_set_new(p->https_hosts, key, json_boolean(guarded || json_bool_at(p->https_hosts, key)));
}

static const json_t *root_backend(const json_t *rule)
{
    const json_t *path;
    size_t i;
    json_array_foreach(json_at(rule, "http", "paths"), i, path)
    {
        if (strlen(json_str_or_empty(path, "path")) <= strlen("/"))
            return json_at(path, "backend", "service");
    }
    return NULL;
}

static int pass_through(struct planning *p, const char *host, const json_t *backend, struct err *err)
{
    const struct planning_service service = {kube_namespace(p->ingress),
                                             json_str(backend, "name"),
                                             (int)json_int_or(0, backend, "port", "number"),
                                             "tcp",
                                             json_str(backend, "port", "name"),
                                             NULL};
    if (!*host || *host == '*' || !service.name)
        return err_set(err, ERR_INVALID, "it needs a host without a wildcard, and the path /");
    if (p->closed || !p->asks.https || planning_outer_filters(p, host, "/", true))
        return err_set(err, ERR_INVALID, "it would bypass the restrictions of %s", host);
    if (planning_check_service(p, &service, err))
        return ERR_INVALID;
    mem_auto char *name = planning_add_service(p, &service, NULL);
    if (!name)
        return err_set(err, ERR_TOO_LARGE, PLANNING_TOO_LARGE);
    planning_add_stream(p, host, INGRESS_HTTPS_PORT, name, PLANNING_LAST_PRIORITY);
    return 0;
}

void planning_add_passthrough(struct planning *p, const json_t *rule)
{
    struct err err;
    if (ingress_nginx_passes_through(p->ingress) &&
        pass_through(p, json_str_or_empty(rule, "host"), root_backend(rule), &err))
        planning_fault(p, "Unsupported", "ssl-passthrough has no effect: %s", err.message);
}

/* Traefik prefers any rule for HTTPS. The annotation of an Ingress gives way only to one that restricts
 * access. */
static bool yields_to_https(const struct planning *p, const char *host)
{
    mem_auto char *key = mem_printf("%.*s/%s", (int)strcspn(p->key, "/"), p->key, host);
    const json_t *guarded = json_object_get(p->https_hosts, key);
    return json_object_get(p->world->objects[INGRESS_INGRESSES], p->key) ? json_is_true(guarded)
                                                                         : guarded != NULL;
}

/* The route of another namespace that takes all connections of a port; NULL: there is none. */
static const char *find_catch_all(const struct planning *p, int port)
{
    mem_auto char *with_tls = mem_printf(":%d", port), *plain = mem_printf(ROUTING_PLAIN ":%d", port);
    const char *other = json_str(p->streams, with_tls, "ingress") ?: json_str(p->streams, plain, "ingress");
    return planning_is_foreign(p, other) ? other : NULL;
}

static void finish_stream(struct planning *p, const char *key, const json_t *stream)
{
    const char *host = json_str_or_empty(stream, "host");
    const int port = (int)json_int_or(0, stream, "port");
    snprintf(p->key, sizeof(p->key), "%s", json_str_or_empty(stream, "ingress"));
    if (port == INGRESS_HTTPS_PORT && yields_to_https(p, host)) {
        planning_lose(p, "%s is served as HTTPS, because rules of this namespace would be bypassed otherwise",
                      host);
        return;
    }
    if (find_catch_all(p, port)) {
        report_conflict(p, host, port, find_catch_all(p, port));
        return;
    }
    json_t *socket = json_object_ensure(p->plan->sockets, strrchr(key, ':') + 1);
    json_object_update_new(socket, json_pack("{si sb}", "port", port, "passthrough", true));
    if (strcmp(host, ROUTING_PLAIN) != 0)
        json_object_set_new(socket, "serverNames", json_true());
    json_object_set(p->plan->server_names, key, json_at(stream, "backend"));
}

void planning_finish_streams(struct planning *p)
{
    const char *key;
    const json_t *stream;
    json_object_foreach(p->streams, key, stream) finish_stream(p, key, stream);
}
