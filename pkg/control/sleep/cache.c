/* See cache.h. */
#include "sleep/cache.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "sleep/sleep_plan.h"

#include <pthread.h>
#include <string.h>

/* The first three are the triggers. */
enum source_id { DEPLOYMENTS, STATEFULSETS, ON_DEMAND, SERVICES, INGRESSES, NODES, SOURCES };

static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};
static const struct client_resource ingresses = {"networking.k8s.io", "v1", "ingresses"};

struct source {
    struct sleep_cache *cache;
    enum source_id id;
    struct reconcile_source watched[2];
};

struct sleep_cache {
    struct reconciler *reconciler;
    void (*changed)(void *arg);
    void *arg;
    struct source sources[SOURCES];

    pthread_mutex_t lock; /* everything below */
    size_t synced;
    json_t *workloads;            /* UID to {object, since} */
    json_t *on_demand;            /* "ns/name" to Service */
    json_t *services, *ingresses; /* namespace to name to object */
    json_t *view;                 /* NULL: it is out of date */
};

const struct client_resource *sleep_cache_resource(const json_t *workload)
{
    return json_at(workload, "spec", "updateStrategy") ? &statefulsets : &kube_deployments;
}

/* ---- with the lock held; each returns whether the view may change ---- */

static bool note_workload(struct sleep_cache *c, const json_t *workload, bool gone)
{
    const json_t *known = json_object_get(c->workloads, kube_uid(workload));
    if (gone || (!known && !sleep_idle_after_us(workload)))
        return json_object_del(c->workloads, kube_uid(workload)) == 0;
    bool restarts = !known || sleep_plan_restarts_timer(json_at(known, "object"), workload);
    json_int_t since_us = restarts ? clock_mono_us() : json_int_or(0, known, "since");
    json_object_set_new(c->workloads, kube_uid(workload),
                        json_pack("{so sI}", "object", json_deep_copy(workload), "since", since_us));
    return true;
}

static bool note_on_demand(struct sleep_cache *c, const json_t *service, bool gone)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, service);
    if (gone || !sleep_service_is_on_demand(service))
        return json_object_del(c->on_demand, key) == 0;
    json_object_set_new(c->on_demand, key, json_deep_copy(service));
    return true;
}

static bool note_in_namespace(struct sleep_cache *c, json_t *all, const json_t *object, bool gone)
{
    const char *namespace = kube_namespace(object), *uid;
    json_t *objects = json_object_ensure(all, namespace), *workload;
    if (gone)
        json_object_del(objects, kube_name(object));
    else
        json_object_set_new(objects, kube_name(object), json_deep_copy(object));
    if (json_object_size(objects) == 0)
        json_object_del(all, namespace);
    json_object_foreach(c->workloads, uid, workload)
    {
        if (!strcmp(kube_namespace(json_at(workload, "object")), namespace))
            return true;
    }
    return false;
}

static bool note(struct sleep_cache *c, enum source_id id, const json_t *object, bool gone)
{
    if (id < ON_DEMAND)
        return note_workload(c, object, gone);
    if (id == ON_DEMAND)
        return note_on_demand(c, object, gone);
    if (id == NODES) /* it may have joined with an earlier release */
        return json_object_size(c->workloads) > 0;
    return note_in_namespace(c, id == SERVICES ? c->services : c->ingresses, object, gone);
}

static void unlock_after(struct sleep_cache *c, bool changed)
{
    if (changed) {
        json_decref(c->view);
        c->view = NULL;
    }
    pthread_mutex_unlock(&c->lock);
    if (changed)
        c->changed(c->arg);
}

/* ---- watches ---- */

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    const struct source *source = arg;
    struct sleep_cache *c = source->cache;
    pthread_mutex_lock(&c->lock);
    unlock_after(c, event == CLIENT_SYNCED ? ++c->synced == SOURCES
                                           : note(c, source->id, object, event == CLIENT_DELETED));
}

static void watch(struct sleep_cache *c, enum source_id id, const struct client_resource *resource)
{
    struct source *source = &c->sources[id];
    if (source->cache)
        return;
    *source = (struct source){c, id, {{resource, on_event, .arg = source}}};
    reconciler_watch(c->reconciler, source->watched);
}

void sleep_cache_watch_triggers(struct sleep_cache *c)
{
    watch(c, DEPLOYMENTS, &kube_deployments);
    watch(c, STATEFULSETS, &statefulsets);
    watch(c, ON_DEMAND, &kube_services);
}

void sleep_cache_watch_on_demand(struct sleep_cache *c)
{
    watch(c, ON_DEMAND, &kube_services);
}

void sleep_cache_watch_all(struct sleep_cache *c)
{
    watch(c, SERVICES, &kube_services);
    watch(c, INGRESSES, &ingresses);
    watch(c, NODES, &kube_nodes);
}

/* ---- the view ---- */

static json_t *make_view(const struct sleep_cache *c)
{
    json_t *workloads = json_object(), *services = json_copy(c->on_demand), *known, *key;
    const char *uid;
    size_t i;
    json_object_foreach(c->workloads, uid, known)
    {
        const char *namespace = kube_namespace(json_at(known, "object"));
        json_t *nearby = json_object_get(c->services, namespace);
        json_t *bound =
            sleep_plan_bind(json_at(known, "object"), nearby, json_object_get(c->ingresses, namespace));
        json_object_set(bound, "since", json_at(known, "since"));
        json_object_set_new(workloads, uid, bound);
        json_array_foreach(json_at(bound, "services"), i, key)
        {
            const char *text = json_string_value(key);
            json_object_set(services, text, json_object_get(nearby, text + strlen(namespace) + 1));
        }
    }
    return json_pack("{so so}", "workloads", workloads, "services", services);
}

json_t *sleep_cache_read(struct sleep_cache *c)
{
    pthread_mutex_lock(&c->lock);
    if (!c->view && c->synced == SOURCES)
        c->view = make_view(c);
    json_t *view = json_incref(c->view);
    pthread_mutex_unlock(&c->lock);
    return view;
}

void sleep_cache_forget(struct sleep_cache *c, const char *uid)
{
    pthread_mutex_lock(&c->lock);
    bool annotated = sleep_idle_after_us(json_at(c->workloads, uid, "object")) != 0;
    unlock_after(c, !annotated && json_object_del(c->workloads, uid) == 0);
}

struct sleep_cache *sleep_cache_new(struct reconciler *reconciler, void (*changed)(void *arg), void *arg)
{
    struct sleep_cache *c = mem_alloc(sizeof(*c));
    *c = (struct sleep_cache){.reconciler = reconciler,
                              .changed = changed,
                              .arg = arg,
                              .workloads = json_object(),
                              .on_demand = json_object(),
                              .services = json_object(),
                              .ingresses = json_object()};
    pthread_mutex_init(&c->lock, NULL);
    return c;
}

void sleep_cache_free(struct sleep_cache *c)
{
    json_t *all[] = {c->workloads, c->on_demand, c->services, c->ingresses, c->view};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        json_decref(all[i]);
    pthread_mutex_destroy(&c->lock);
    free(c);
}
