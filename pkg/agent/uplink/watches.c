/* Watches of the cache. They go on across connections: a new server sends only what differs. */
#include "uplink/uplink_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "quarantine/quarantine.h"

#include <assert.h>

#define BY_NAME "metadata.name="

struct uplink_watch {
    struct client_watch base;
    struct uplink_watch *next;
    char *id;
    bool of_all_named; /* the ID is a resource whose feeds are of one object each */
    bool synced;
    client_watch_fn fn;
    void *arg;
};

struct delivery {
    struct delivery *next;
    struct uplink_watch *watch;
    const struct client_resource *resource; /* static; NULL without an object */
    enum client_event event;
    json_t *text;
};

static void enqueue(struct uplink *u, struct uplink_watch *w, const struct feed *f, enum client_event event,
                    json_t *text)
{
    if (event == CLIENT_SYNCED && w->synced)
        return;
    w->synced |= event == CLIENT_SYNCED;
    if (!u->deliveries)
        worker_wake(&u->dispatcher);
    struct delivery *d = mem_dup(
        &(struct delivery){NULL, w, text ? f->what.resource : NULL, event, json_incref(text)}, sizeof(*d));
    *u->deliveries_end = d;
    u->deliveries_end = &d->next;
}

static bool covers(const struct uplink_watch *w, const struct feed *f)
{
    return f->what.resource && !strcmp(w->id, w->of_all_named ? f->what.resource->resource : f->id);
}

void uplink__notify(struct uplink *u, const struct feed *feed, enum client_event event, json_t *text)
{
    for (struct uplink_watch *w = u->watches; w; w = w->next)
        if (covers(w, feed))
            enqueue(u, w, feed, event, text);
}

bool uplink__is_watched(const struct uplink *u, const struct feed *feed)
{
    for (const struct uplink_watch *w = u->watches; w; w = w->next)
        if (!strcmp(w->id, feed->id))
            return true;
    return false;
}

/* Components watch all objects, one object, or the pods of their node. */
static char *feed_id(const struct client_resource *resource, const char *namespace, const char *selector)
{
    if (selector && !strncmp(selector, BY_NAME, strlen(BY_NAME))) {
        mem_auto char *all = agent_feed_id(resource);
        return mem_printf("%s/%s/%s", all, namespace ?: "", selector + strlen(BY_NAME));
    }
    assert(!namespace && (!selector || !strcmp(resource->resource, "pods")));
    return selector ? mem_strdup(AGENT_OWN_PODS) : agent_feed_id(resource);
}

struct client_watch *uplink__watch_start(struct client *client, const struct client_resource *resource,
                                         const char *namespace, const char *field_selector,
                                         client_watch_fn fn, void *arg)
{
    struct uplink *u = ((struct uplink_client *)client)->uplink;
    struct uplink_watch *w = mem_alloc(sizeof(*w));
    const char *key;
    json_t *text;
    pthread_mutex_lock(&u->lock);
    *w = (struct uplink_watch){.base = {client},
                               .next = u->watches,
                               .id = feed_id(resource, namespace, field_selector),
                               .of_all_named = !field_selector && uplink__is_config(resource),
                               .fn = fn,
                               .arg = arg};
    u->watches = w;
    const struct feed *own = w->of_all_named ? NULL : cache_open(u, w->id);
    assert(!own || own->what.resource); /* else the table of feeds lacks it */
    for (const struct feed *f = u->feeds; f; f = f->next)
        if (covers(w, f))
            json_object_foreach(f->texts, key, text) enqueue(u, w, f, CLIENT_ADDED, text);
    if (!own || own->known || cache_may_lack(u, own))
        enqueue(u, w, own, CLIENT_SYNCED, NULL);
    pthread_mutex_unlock(&u->lock);
    return &w->base;
}

static void discard_deliveries(struct uplink *u, const struct uplink_watch *w)
{
    struct delivery **at = &u->deliveries;
    for (struct delivery *d; (d = *at);) {
        if (d->watch != w) {
            at = &d->next;
            continue;
        }
        *at = d->next;
        json_decref(d->text);
        free(d);
    }
    u->deliveries_end = at;
}

void uplink__watch_stop(struct client_watch *watch)
{
    struct uplink *u = ((struct uplink_client *)watch->client)->uplink;
    struct uplink_watch *w = (struct uplink_watch *)watch, **at = &u->watches;
    pthread_mutex_lock(&u->lock);
    while (*at != w)
        at = &(*at)->next;
    *at = w->next;
    discard_deliveries(u, w);
    while (u->busy == w)
        pthread_cond_wait(&u->changed, &u->lock);
    pthread_mutex_unlock(&u->lock);
    free(w->id);
    free(w);
}

/* A change lifts it. The reduced copies of pods and Nodes, which have no version, would look like one. */
static void lift_quarantine(const struct delivery *d, const json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    if (json_at(object, "metadata", "resourceVersion"))
        quarantine_observe(d->resource, key, d->event == CLIENT_DELETED ? NULL : object);
}

static void deliver(struct delivery *d)
{
    json_auto_t *object = cache_parse(d->text);
    if (object && quarantine_has(d->resource, object, NULL))
        lift_quarantine(d, object);
    if (object || d->event == CLIENT_SYNCED)
        d->watch->fn(d->watch->arg, d->event, object);
    json_decref(d->text);
    free(d);
}

bool uplink__has_deliveries(void *uplink)
{
    const struct uplink *u = uplink;
    return u->deliveries || u->busy;
}

int64_t uplink__dispatch(void *uplink)
{
    struct uplink *u = uplink;
    pthread_mutex_lock(&u->lock);
    for (struct delivery *d; (d = u->deliveries);) {
        u->deliveries = d->next;
        if (!d->next)
            u->deliveries_end = &u->deliveries;
        u->busy = d->watch;
        pthread_mutex_unlock(&u->lock);
        deliver(d);
        pthread_mutex_lock(&u->lock);
        u->busy = NULL;
        u->probe.progress++;
        pthread_cond_broadcast(&u->changed);
    }
    bool members_changed = u->members_changed;
    u->members_changed = false;
    pthread_mutex_unlock(&u->lock);
    pthread_mutex_lock(&u->members_lock);
    for (const struct uplink_client *c = u->clients; c && members_changed; c = c->next)
        if (c->members_fn)
            c->members_fn(c->members_arg);
    pthread_mutex_unlock(&u->members_lock);
    return WORKER_NEVER;
}
