/* See aggregator.h: the thread, and its state for each aggregated API server. */
#include "aggregator/aggregator_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metric.h"
#include "kind/groups/api_service.h"
#include "object/encoding/decode.h"
#include "object/registry.h"
#include "request/local.h"

#define CHECK_US (30 * 1000 * 1000LL) /* a server that has answered */
#define AGAIN_MIN_US (200 * 1000LL)   /* one that has not, and a write that failed */
#define AGAIN_MAX_US (5 * 1000 * 1000LL)

/* A server, as one spec has it. Under the lock; the list is changed by the thread alone. */
struct remote {
    struct remote *next;
    struct api_aggregator *aggregator;
    json_t *spec;
    bool wanted;       /* an APIService has this spec */
    bool said_down;    /* and says that it is not available */
    json_t *condition; /* NULL: it has not answered or failed yet */
    bool told;         /* the condition was held against that of the APIService */
    bool available;
    json_t *resources; /* of the last time that it was; NULL: there was none */
    int64_t due_us;    /* RECONCILE_NEVER: it is being asked */
    int64_t pause_us;
};

/* ---- asking the servers ---- */

static void note(struct remote *r, json_t *resources, const char *reason, const char *message)
{
    struct api_aggregator *a = r->aggregator;
    pthread_mutex_lock(&a->lock);
    json_decref(r->condition);
    r->condition = json_pack("{ss ss}", "status", resources ? "True" : "False", "reason", reason);
    json_set_str(r->condition, "message", message);
    r->told = false;
    r->available = resources != NULL;
    if (resources) {
        json_decref(r->resources);
        r->resources = json_deep_copy(resources);
    }
    r->pause_us = resources ? 0 : worker_backoff(r->pause_us, AGAIN_MIN_US, AGAIN_MAX_US);
    r->due_us = clock_mono_us() + (resources ? CHECK_US : r->pause_us);
    pthread_mutex_unlock(&a->lock);
    reconciler_wake(a->reconciler);
}

static void on_answer(void *remote, struct https_answer *answer, const struct err *why)
{
    if (why->code == ERR_GONE)
        return;
    struct err err = *why;
    json_auto_t *value = err.code ? NULL : aggregator__read(answer, &err), *list = NULL;
    if (value && !decode_json(registry_message("io.k8s.apimachinery.pkg.apis.meta.v1.APIResourceList"), value,
                              &list, NULL, &err)) {
        note(remote, json_array_ensure(list, "resources"), "Passed", "all checks passed");
        return;
    }
    err_wrap(&err, "failing or missing response");
    note(remote, NULL, "FailedDiscoveryCheck", err.message);
}

static const char *reason_of(int code)
{
    switch (code) {
    case ERR_NOT_FOUND:
        return "ServiceNotFound";
    case ERR_INVALID:
        return "ServicePortError";
    default:
        return code == ERR_UNAVAILABLE ? "MissingEndpoints" : "FailedDiscoveryCheck";
    }
}

/* Returns how long it is until the next one is due. */
static int64_t ask_due(struct api_aggregator *a)
{
    int64_t now = clock_mono_us(), next_us = RECONCILE_NEVER;
    for (struct remote *r = a->remotes; r; r = r->next) {
        pthread_mutex_lock(&a->lock);
        bool due = r->wanted && r->due_us <= now;
        if (due)
            r->due_us = RECONCILE_NEVER;
        else if (r->wanted && r->due_us < next_us)
            next_us = r->due_us;
        pthread_mutex_unlock(&a->lock);
        struct err err;
        if (due && aggregator__discover(a, r->spec, on_answer, r, &err) && err.code != ERR_GONE)
            note(r, NULL, reason_of(err.code), err.message);
    }
    return next_us == RECONCILE_NEVER ? RECONCILE_NEVER : next_us - now;
}

/* ---- which there are ---- */

static void drop(struct remote **at)
{
    struct remote *r = *at;
    *at = r->next;
    json_decref(r->spec);
    json_decref(r->condition);
    json_decref(r->resources);
    free(r);
}

/* Makes it when it is not there. The lock is held. */
static struct remote *remote_of(struct api_aggregator *a, const json_t *service)
{
    json_t *spec = json_object_get(service, "spec");
    for (struct remote *r = a->remotes; r; r = r->next)
        if (json_equal(r->spec, spec))
            return r;
    struct remote new = {.next = a->remotes, .aggregator = a, .spec = json_deep_copy(spec)};
    return a->remotes = mem_dup(&new, sizeof(new));
}

static void follow(struct api_aggregator *a, const json_t *services)
{
    size_t i;
    const json_t *service;
    pthread_mutex_lock(&a->lock);
    for (struct remote *r = a->remotes; r; r = r->next)
        r->wanted = false;
    json_array_foreach(services, i, service)
    {
        if (!json_at(service, "spec", "service"))
            continue;
        struct remote *r = remote_of(a, service);
        r->wanted = true;
        r->said_down = !strcmp(json_str_or_empty(kube_condition(service, "Available"), "status"), "False");
    }
    for (struct remote **at = &a->remotes; *at;) {
        if ((*at)->wanted || (*at)->due_us == RECONCILE_NEVER)
            at = &(*at)->next;
        else
            drop(at);
    }
    pthread_mutex_unlock(&a->lock);
}

json_t *aggregator__known(struct api_server *server)
{
    struct api_aggregator *a = server->aggregator;
    if (!a)
        return NULL;
    json_t *all = json_array();
    pthread_mutex_lock(&a->lock);
    for (struct remote *r = a->remotes; r; r = r->next)
        if (r->wanted)
            json_array_append_new(all, json_pack("{so so* sb sb}", "spec", json_deep_copy(r->spec),
                                                 "resources", json_deep_copy(r->resources), "available",
                                                 r->available, "awaited", !r->condition));
    pthread_mutex_unlock(&a->lock);
    return all;
}

void aggregator_metrics(struct api_server *server, struct buf *out)
{
    static const struct metric unavailable =
        METRIC("aggregator_unavailable_apiservice", "gauge", "name",
               "Whether the server of an APIService has failed this node's last check.");
    struct api_aggregator *a = server->aggregator;
    if (!a)
        return;
    metric_put_header(out, &unavailable);
    pthread_mutex_lock(&a->lock);
    for (const struct remote *r = a->remotes; r; r = r->next) {
        mem_auto char *name =
            mem_printf("%s.%s", json_str_or_empty(r->spec, "version"), json_str_or_empty(r->spec, "group"));
        if (r->wanted && r->condition)
            metric_put(out, &unavailable, METRIC_LABELS(name), !r->available);
    }
    pthread_mutex_unlock(&a->lock);
}

int aggregator_check(struct api_server *server, const json_t *spec, struct err *err)
{
    struct api_aggregator *a = server->aggregator;
    int rc = 0;
    pthread_mutex_lock(&a->lock);
    /* What a Service lacks is seen anew by each request. */
    for (struct remote *r = a->remotes; r; r = r->next)
        if (r->said_down && !strcmp(json_str_or_empty(r->condition, "reason"), "FailedDiscoveryCheck") &&
            json_equal(r->spec, spec))
            rc = err_set(err, ERR_UNAVAILABLE, "service unavailable: %s",
                         json_str_or_empty(r->condition, "message"));
    pthread_mutex_unlock(&a->lock);
    return rc;
}

json_t *aggregator_offers(struct api_server *server)
{
    json_auto_t *offers = aggregator__known(server);
    for (size_t i = 0; i < json_array_size(offers); i++)
        if (!json_bool_at(json_array_get(offers, i), "available"))
            json_object_del(json_array_get(offers, i), "resources");
    return json_array_size(offers) ? json_incref(offers) : NULL;
}

/* ---- the thread ---- */

/* The condition, once for each time that the server was asked, unless a write has failed: two nodes that see
 * it differently, and both take the work for theirs, must not answer each other's writes. The caller's, or
 * NULL. */
static json_t *news_of(struct api_aggregator *a, const json_t *service)
{
    pthread_mutex_lock(&a->lock);
    struct remote *r = remote_of(a, service);
    bool known = r->told && !a->pause_us && kube_condition(service, "Available");
    json_t *condition = known ? NULL : json_deep_copy(r->condition);
    r->told = true;
    pthread_mutex_unlock(&a->lock);
    return condition;
}

static int publish(struct api_aggregator *a, const json_t *services, struct err *err)
{
    size_t i;
    json_t *service;
    int rc = aggregator__publish_authentication(a, err);
    json_array_foreach(services, i, service)
    {
        json_auto_t *condition =
            json_at(service, "spec", "service") ? news_of(a, service) : api_service_local();
        if (condition && aggregator__publish_condition(a, service, condition, err))
            rc = err->code;
    }
    return aggregator__publish_local(a, services, err) ? err->code : rc;
}

static int64_t pass(void *arg)
{
    static const char work[] = "aggregator";
    struct api_aggregator *a = arg;
    json_auto_t *services = NULL;
    struct err err;
    int rc = client_list(a->client, &aggregator__services, NULL, NULL, NULL, &services, &err);
    if (!rc)
        follow(a, services);
    int64_t next_us = ask_due(a);
    if (!rc)
        aggregator__others_update(a->others);
    if (!rc && client_owns(a->client, NULL, work, sizeof(work)))
        rc = publish(a, services, &err);
    a->pause_us = rc ? worker_backoff(a->pause_us, AGAIN_MIN_US, CHECK_US) : 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_EXISTS && rc != ERR_NOT_FOUND)
        log_warn("aggregator", "%s", err.message);
    return rc && a->pause_us < next_us ? a->pause_us : next_us;
}

void aggregator_start(struct api_server *server)
{
    static const char *const groups[] = {"system:masters"};
    static const struct reconcile_source sources[] = {{&aggregator__services, .metadata = true}, {0}};
    struct api_aggregator *a = server->aggregator = mem_zalloc(sizeof(*a));
    a->server = server;
    a->client = api_local_client(server, "system:apiserver", groups, 1);
    a->others = aggregator__others_new(a);
    pthread_mutex_init(&a->lock, NULL);
    a->reconciler = reconciler_new(
        &(struct reconciler_options){"aggregator", a->client, .arg = a, .pass = pass, .gate = GATE_LOCAL});
    reconciler_follow_kinds(a->reconciler, NULL);
    reconciler_follow_members(a->reconciler, NULL);
    reconciler_watch(a->reconciler, sources);
}

struct other_servers *aggregator_other_servers(struct api_server *server)
{
    return server->aggregator ? server->aggregator->others : NULL;
}

void aggregator_interrupt(struct api_server *server)
{
    if (server->aggregator)
        server->aggregator->interrupted = true;
}

void aggregator_stop(struct api_server *server)
{
    struct api_aggregator *a = server->aggregator;
    if (!a)
        return;
    reconciler_stop(a->reconciler);
    aggregator__others_free(a->others);
    reconciler_free(a->reconciler);
    api_local_client_free(a->client);
    while (a->remotes)
        drop(&a->remotes);
    pthread_mutex_destroy(&a->lock);
    free(a->ca_pem);
    free(a->cert_pem);
    free(a->key_pem);
    free(a);
    server->aggregator = NULL;
}
