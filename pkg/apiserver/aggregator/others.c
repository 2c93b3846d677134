/* Implements client/other_servers.h: which resources are mirrored, and requests for their objects. */
#include "aggregator/mirror.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "kind/groups/api_service.h"
#include "object/names.h"

#include <assert.h>

#define MIRRORS_MAX 256
#define AWAITED_US (30 * 1000 * 1000LL) /* a first list, however many pages it has */

struct others {
    struct other_servers base;
    struct api_aggregator *aggregator;
    /* Added by the aggregator's thread. They stay, since their kinds are handed out. */
    struct mirror *mirrors[MIRRORS_MAX];
    atomic_size_t count;
    atomic_bool awaited; /* which there have to be is not known yet */
    bool crowded;        /* it was said that there are too many */

    pthread_mutex_t lock; /* held while fn runs, and taken before that of a mirror */
    other_servers_fn fn;
    void *arg;
};

/* ---- which resources ---- */

static bool is_collectable(const json_t *resource)
{
    static const char *const verbs[] = {"get", "list", "watch", "delete"};
    const char *kind = json_str_or_empty(resource, "kind");
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
        if (!aggregator__has_verb(resource, verbs[i]))
            return false;
    return *kind && !strchr(kind, '|') &&
           name_check_dns_subdomain(&(struct name_faults){0}, json_str_or_empty(resource, "name"));
}

/* {"RESOURCE.GROUP": {"names": as for mirror_new, "server": as aggregator__known has it}}, each in the
 * version of the highest priority. */
static json_t *wanted_of(const json_t *servers)
{
    json_t *wanted = json_object(), *server, *resource;
    size_t i, j;
    json_array_foreach(servers, i, server)
    {
        const json_t *spec = json_at(server, "spec");
        json_array_foreach(json_at(server, "resources"), j, resource)
        {
            const char *group = json_str_or_empty(spec, "group"),
                       *plural = json_str_or_empty(resource, "name");
            mem_auto char *key = mem_printf("%s.%s", plural, group);
            int64_t rival = json_int_or(0, wanted, key, "server", "spec", "versionPriority");
            if (!is_collectable(resource) || rival >= json_int_or(0, spec, "versionPriority"))
                continue;
            json_object_set_new(wanted, key,
                                json_pack("{sO s{ss ss ss ss sb}}", "server", server, "names", "group", group,
                                          "version", json_str_or_empty(spec, "version"), "resource", plural,
                                          "kind", json_str(resource, "kind"), "namespaced",
                                          json_bool_at(resource, "namespaced")));
        }
    }
    return wanted;
}

/* An APIService with another spec, as after a new caBundle, has most likely what it had. */
static bool is_wanted(const struct mirror *m, const json_t *wanted, const json_t *servers)
{
    mem_auto char *key = mem_printf("%s.%s", m->kind.plural, m->kind.group);
    size_t i;
    const json_t *server;
    if (json_object_get(wanted, key))
        return json_equal(json_at(wanted, key, "names"), m->names);
    json_array_foreach(servers, i, server)
    {
        if (!strcmp(json_str_or_empty(server, "spec", "group"), m->kind.group) &&
            !strcmp(json_str_or_empty(server, "spec", "version"), m->kind.version))
            return !json_at(server, "resources");
    }
    return false;
}

static void pass_on(void *arg, const struct schema_kind *kind, enum client_event event, const json_t *object)
{
    struct others *o = arg;
    pthread_mutex_lock(&o->lock);
    if (o->fn)
        o->fn(o->arg, kind, event, object);
    pthread_mutex_unlock(&o->lock);
}

/* Makes it when it is not there; NULL: there is no room. */
static struct mirror *mirror_named(struct others *o, const json_t *names)
{
    for (size_t i = 0; i < o->count; i++)
        if (json_equal(o->mirrors[i]->names, names))
            return o->mirrors[i];
    if (o->count < MIRRORS_MAX) {
        o->mirrors[o->count] = mirror_new(o->aggregator->server, names, pass_on, o);
        return o->mirrors[o->count++];
    }
    if (!o->crowded)
        log_warn("aggregator", "only %d resources of aggregated API servers are garbage collected",
                 MIRRORS_MAX);
    o->crowded = true;
    return NULL;
}

static void start_wanted(struct others *o, json_t *wanted)
{
    const char *key;
    const json_t *one;
    json_object_foreach(wanted, key, one)
    {
        struct mirror *m = mirror_named(o, json_at(one, "names"));
        if (!m)
            continue;
        bool available = json_bool_at(one, "server", "available");
        bool was = atomic_exchange(&m->available, available);
        if (m->state == MIRROR_STOPPED)
            mirror_start(m);
        else if (available && !was)
            worker_wake(&m->worker);
    }
}

void aggregator__others_update(struct other_servers *self)
{
    struct others *o = (struct others *)self;
    pthread_mutex_lock(&o->lock);
    bool followed = o->fn, awaited = !followed;
    pthread_mutex_unlock(&o->lock);
    json_auto_t *servers = followed ? aggregator__known(o->aggregator->server) : NULL;
    json_auto_t *wanted = wanted_of(servers);
    /* All are told first: each takes up to a second. */
    for (size_t i = 0; i < o->count; i++) {
        struct mirror *m = o->mirrors[i];
        if (m->state == MIRROR_STOPPED || is_wanted(m, wanted, servers))
            continue;
        o->awaited = true; /* it may be replaced by one of another version */
        m->ended = true;
    }
    for (size_t i = 0; i < o->count; i++)
        if (o->mirrors[i]->ended)
            mirror_stop(o->mirrors[i]);
    start_wanted(o, wanted);
    for (size_t i = 0; i < json_array_size(servers); i++)
        awaited |= json_bool_at(json_array_get(servers, i), "awaited");
    o->awaited = awaited;
}

/* ---- requests ---- */

static struct mirror *mirror_of(struct others *o, const struct client_resource *resource)
{
    for (size_t i = 0; i < o->count; i++) {
        struct mirror *m = o->mirrors[i];
        if (m->state == MIRROR_FILLED && !strcmp(m->kind.plural, resource->resource) &&
            !strcmp(m->kind.group, resource->group) && !strcmp(m->kind.version, resource->version))
            return m;
    }
    return NULL;
}

static char *path_of(const struct client_request *request)
{
    struct buf path = BUF_INIT;
    if (request->namespace) {
        buf_puts(&path, "/namespaces/");
        url_put_encoded(&path, request->namespace);
    }
    buf_printf(&path, "/%s/", request->resource.resource);
    url_put_encoded(&path, request->name);
    return buf_steal(&path);
}

/* A 404 that names no object is that of a path: the server may be the wrong one, or not be ready. */
static int failure_of(const struct https_answer *answer, struct err *err)
{
    json_auto_t *status = json_parse(buf_str(&answer->body), answer->body.len, NULL);
    json_decref(aggregator__read(answer, err));
    if (answer->status == 404 && *json_str_or_empty(status, "details", "name"))
        err->code = ERR_NOT_FOUND;
    if (answer->status == 409)
        err->code = ERR_CONFLICT;
    return err->code;
}

static int ask_for_object(struct mirror *m, const json_t *spec, const struct client_request *request,
                          json_t **out, struct err *err)
{
    static const char *const methods[] = {
        [CLIENT_GET] = "GET", [CLIENT_PATCH] = "PATCH", [CLIENT_DELETE] = "DELETE"};
    assert(request->verb == CLIENT_GET ||
           (!out && (request->verb == CLIENT_DELETE || request->verb == CLIENT_PATCH)));
    mem_auto char *path = path_of(request);
    https_answer_auto struct https_answer answer = {0};
    struct aggregator_question question = {
        .method = methods[request->verb], .path = path, .body = request->body};
    int rc = aggregator__ask(m->server, spec, &question, &answer, err);
    if (rc || answer.status / 100 != 2)
        return rc ?: failure_of(&answer, err);
    if (!out)
        return 0;
    json_auto_t *object = aggregator__read(&answer, err);
    if (!*kube_uid(object))
        return err_set(err, ERR_CORRUPT, "the response is not an object with a uid");
    mirror_saw(m, object);
    *out = aggregator__ties(object);
    return 0;
}

static int request(struct client *client, const struct client_request *request, json_t **out, struct err *err)
{
    const struct client_resource *resource = &request->resource;
    struct mirror *m = mirror_of((struct others *)client, resource);
    if (m && request->verb == CLIENT_LIST) {
        assert(request->owner_uid);
        *out = json_pack("{so}", "items", mirror_owned(m, request->namespace, request->owner_uid));
        return 0;
    }
    /* No thread waits for a server that is known to be down. */
    json_auto_t *spec =
        m && m->available ? aggregator_find(m->server, resource->group, resource->version) : NULL;
    int rc = spec ? ask_for_object(m, spec, request, out, err)
                  : err_set(err, ERR_UNAVAILABLE, "its server is not available");
    if (rc)
        err_wrap(err, "APIService %s.%s", resource->version, resource->group);
    return rc;
}

/* ---- the rest of the interface ---- */

static json_t *empty(struct other_servers *self, const char *namespace, json_t *failures)
{
    return aggregator__empty_namespace(((struct others *)self)->aggregator->server, namespace, failures);
}

static bool serve(struct other_servers *self, const char *group, const char *version)
{
    json_auto_t *spec = api_service_stays_local(group, version)
                            ? NULL
                            : aggregator_find(((struct others *)self)->aggregator->server, group, version);
    return spec;
}

static void follow(struct other_servers *self, other_servers_fn fn, void *arg)
{
    struct others *o = (struct others *)self;
    pthread_mutex_lock(&o->lock);
    o->fn = fn;
    o->arg = arg;
    pthread_mutex_unlock(&o->lock);
    reconciler_wake(o->aggregator->reconciler);
}

static void tell(struct other_servers *self, other_servers_fn fn, void *arg)
{
    struct others *o = (struct others *)self;
    for (size_t i = 0; i < o->count; i++)
        mirror_tell(o->mirrors[i], fn, arg);
}

static const struct schema_kind *next_kind(struct other_servers *self, size_t *cursor)
{
    struct others *o = (struct others *)self;
    while (*cursor < o->count) {
        const struct mirror *m = o->mirrors[(*cursor)++];
        if (m->state == MIRROR_FILLED)
            return &m->kind;
    }
    return NULL;
}

static bool awaited(struct other_servers *self)
{
    struct others *o = (struct others *)self;
    bool any = o->awaited;
    for (size_t i = 0; i < o->count; i++)
        any |= o->mirrors[i]->state == MIRROR_AWAITED &&
               clock_mono_us() < o->mirrors[i]->started_us + AWAITED_US;
    return any;
}

struct other_servers *aggregator__others_new(struct api_aggregator *a)
{
    static const struct client_ops ops = {.request = request};
    struct others *o = mem_alloc(sizeof(*o));
    *o = (struct others){.base = {{&ops, AGGREGATOR_ASKER}, empty, serve, follow, tell, next_kind, awaited},
                         .aggregator = a,
                         .awaited = true};
    pthread_mutex_init(&o->lock, NULL);
    return &o->base;
}

void aggregator__others_free(struct other_servers *self)
{
    struct others *o = (struct others *)self;
    for (size_t i = 0; i < o->count; i++)
        o->mirrors[i]->ended = true;
    for (size_t i = 0; i < o->count; i++)
        mirror_free(o->mirrors[i]);
    pthread_mutex_destroy(&o->lock);
    free(o);
}
