/* Connections to port 443 that go to a Service by their TLS server name, without HTTP. See plan_internal.h.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/nginx.h"

#include <stdio.h>

/* A stream takes all paths of a host, so a namespace that only shares the host cannot have one. */
void planning_add_stream(struct planning *p, const char *host, const char *target, int64_t priority)
{
    const json_t *there = json_object_get(p->streams, host);
    const char *other = planning_host_owner(p, host);
    if (!other && there && json_int_or(0, there, "priority") >= priority)
        other = json_str(there, "ingress");
    if (other)
        planning_fault(p, "Conflict", "connections for %s stay with %s", host,
                       ingress_subject_title(other).text);
    else
        json_object_set_new(
            p->streams, host,
            json_pack("{ss ss sI}", "backend", target, "ingress", p->key, "priority", (json_int_t)priority));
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
    planning_add_stream(p, host, name, PLANNING_LAST_PRIORITY);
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

void planning_finish_streams(struct planning *p)
{
    const char *host;
    const json_t *stream;
    json_object_foreach(p->streams, host, stream)
    {
        mem_auto char *key = mem_printf("%s:%d", host, INGRESS_HTTPS_PORT);
        snprintf(p->key, sizeof(p->key), "%s", json_str_or_empty(stream, "ingress"));
        if (yields_to_https(p, host)) {
            planning_fault(
                p, "Conflict",
                "%s is served as HTTPS, because rules of this namespace would be bypassed otherwise", host);
            continue;
        }
        json_object_set(p->plan->server_names, key, json_at(stream, "backend"));
        json_object_update_new(json_object_ensure(p->plan->sockets, "443"),
                               json_pack("{si sb}", "port", INGRESS_HTTPS_PORT, "passthrough", true));
    }
}
