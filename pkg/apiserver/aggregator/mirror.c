/* See mirror.h. */
#include "aggregator/mirror.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

#define WATCH_S 600
#define PAUSE_MIN_US (200 * 1000LL) /* between two requests, of which the first was over soon */
#define PAUSE_MAX_US (30 * 1000 * 1000LL)
#define AS_METADATA "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"

/* ---- the objects; one that is kept is never changed ---- */

/* The lock is held. */
static void index_owners(struct mirror *m, json_t *object, bool kept)
{
    size_t i;
    const json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        const char *owner = json_str_or_empty(ref, "uid");
        json_t *owned = json_object_ensure(m->owned, owner);
        if (kept)
            json_object_set(owned, kube_uid(object), object);
        else
            json_object_del(owned, kube_uid(object));
        if (!json_object_size(owned))
            json_object_del(m->owned, owner);
    }
}

/* False: there is no room for it. */
static bool note(struct mirror *m, json_t *object, bool there)
{
    const char *uid = kube_uid(object);
    if (!*uid || !*kube_name(object))
        return true; /* nobody can name it, or delete just it */
    pthread_mutex_lock(&m->lock);
    json_auto_t *old = json_incref(json_object_get(m->objects, uid));
    bool fits = old || !there || json_object_size(m->objects) < AGGREGATOR_OBJECTS_MAX;
    index_owners(m, old, false);
    json_object_del(m->objects, uid);
    if (there && fits) {
        json_object_set(m->objects, uid, object);
        index_owners(m, object, true);
    }
    pthread_mutex_unlock(&m->lock);
    if (!there || (fits && !json_equal(old, object)))
        m->fn(m->arg, &m->kind, !there ? CLIENT_DELETED : old ? CLIENT_MODIFIED : CLIENT_ADDED, object);
    return fits;
}

static json_t *all_objects(struct mirror *m)
{
    pthread_mutex_lock(&m->lock);
    json_t *all = json_copy(m->objects);
    pthread_mutex_unlock(&m->lock);
    return all;
}

/* Makes it have these and no others. */
static void replace(struct mirror *m, const json_t *items)
{
    json_auto_t *gone = all_objects(m);
    const char *uid;
    size_t i;
    json_t *object;
    json_array_foreach(items, i, object) json_object_del(gone, kube_uid(object));
    json_object_foreach(gone, uid, object) note(m, object, false);
    json_array_foreach(items, i, object) note(m, object, true);
}

json_t *mirror_owned(struct mirror *m, const char *namespace, const char *owner_uid)
{
    json_t *items = json_array(), *object;
    const char *uid;
    pthread_mutex_lock(&m->lock);
    json_t *owned = json_object_get(m->owned, owner_uid);
    json_object_foreach(owned, uid, object)
    {
        if (!namespace || !strcmp(kube_namespace(object), namespace))
            json_array_append_new(items, json_deep_copy(object));
    }
    pthread_mutex_unlock(&m->lock);
    return items;
}

void mirror_saw(struct mirror *m, const json_t *object)
{
    /* Without its ties, which a watch may have outdated already. */
    json_auto_t *bare = json_pack("{s{ss ss ss}}", "metadata", "name", kube_name(object), "namespace",
                                  kube_namespace(object), "uid", kube_uid(object));
    pthread_mutex_lock(&m->lock);
    if (!json_object_get(m->objects, kube_uid(object)))
        json_object_set(m->objects, kube_uid(object), bare);
    pthread_mutex_unlock(&m->lock);
}

void mirror_tell(struct mirror *m, other_servers_fn fn, void *arg)
{
    json_auto_t *all = all_objects(m);
    const char *uid;
    const json_t *object;
    json_object_foreach(all, uid, object) fn(arg, &m->kind, CLIENT_ADDED, object);
}

/* ---- the thread ---- */

/* Of a list or an object; NULL: none. */
static void watch_from(struct mirror *m, const json_t *value)
{
    const char *version = json_str_or_empty(value, "metadata", "resourceVersion");
    free(m->version);
    m->version = *version ? mem_strdup(version) : NULL;
}

static int list(struct mirror *m, const json_t *spec, struct err *err)
{
    mem_auto char *path = mem_printf("/%s", m->kind.plural);
    json_auto_t *all = NULL;
    struct aggregator_question question = {.path = path, .give_up = &m->ended};
    int rc = aggregator__list(m->server, spec, &question, &all, err);
    if (rc)
        return rc;
    if (*json_str_or_empty(all, "metadata", "continue"))
        return err_set(err, ERR_TOO_LARGE, "there are more than %d", AGGREGATOR_OBJECTS_MAX);
    replace(m, json_at(all, "items"));
    watch_from(m, all);
    if (atomic_exchange(&m->state, MIRROR_FILLED) != MIRROR_FILLED)
        m->fn(m->arg, &m->kind, CLIENT_SYNCED, NULL);
    return 0;
}

/* False: an error, as when the version is too old, or no event. */
static bool take_event(struct mirror *m, const char *text, size_t len)
{
    json_auto_t *event = json_parse(text, len, NULL);
    json_auto_t *object = aggregator__ties(json_at(event, "object"));
    const char *type = json_str_or_empty(event, "type");
    bool there = !strcmp(type, "ADDED") || !strcmp(type, "MODIFIED");
    watch_from(m, object);
    return there || !strcmp(type, "DELETED") ? note(m, object, there) : !strcmp(type, "BOOKMARK");
}

/* An event is a line. */
static bool take_bytes(void *arg, const char *bytes, size_t len)
{
    struct mirror *m = arg;
    for (const char *end; (end = memchr(bytes, '\n', len)); bytes = end + 1) {
        buf_append(&m->events, bytes, (size_t)(end - bytes));
        if (m->events.len && !take_event(m, m->events.data, m->events.len))
            return false;
        buf_clear(&m->events);
        len -= (size_t)(end + 1 - bytes);
    }
    buf_append(&m->events, bytes, len);
    return m->events.len <= AGGREGATOR_ANSWER_MAX;
}

static int watch(struct mirror *m, const json_t *spec, struct err *err)
{
    https_answer_auto struct https_answer answer = {0};
    buf_auto struct buf path = BUF_INIT;
    buf_printf(&path, "/%s?watch=true&allowWatchBookmarks=true&timeoutSeconds=%d", m->kind.plural, WATCH_S);
    if (m->version)
        https_url_add(&path, "resourceVersion", m->version);
    struct aggregator_question question = {.path = path.data,
                                           .accept = AS_METADATA,
                                           .lasts_s = WATCH_S,
                                           .sink = take_bytes,
                                           .sink_arg = m,
                                           .give_up = &m->ended};
    int rc = aggregator__ask(m->server, spec, &question, &answer, err);
    buf_free(&m->events);
    return rc || answer.status == 200 ? rc : err_set(err, ERR_UNAVAILABLE, "bad status %d", answer.status);
}

static int64_t pass(void *arg)
{
    struct mirror *m = arg;
    json_auto_t *spec = aggregator_find(m->server, m->kind.group, m->kind.version);
    int64_t began_us = clock_mono_us();
    struct err err;
    int rc = !spec        ? err_set(&err, ERR_GONE, "their APIService was deleted")
             : m->version ? 0
                          : list(m, spec, &err);
    if (rc && m->state == MIRROR_AWAITED) {
        m->state = MIRROR_FAILED;
        if (rc != ERR_GONE && !m->ended)
            log_warn("aggregator", "%s.%s are not garbage collected until they can be listed: %s",
                     m->kind.plural, m->kind.group, err.message);
    }
    if (rc || watch(m, spec, &err))
        watch_from(m, NULL);
    bool lasted = clock_mono_us() - began_us > PAUSE_MAX_US;
    m->pause_us = worker_backoff(lasted ? 0 : m->pause_us, PAUSE_MIN_US, PAUSE_MAX_US);
    return m->pause_us;
}

struct mirror *mirror_new(struct api_server *server, const json_t *names, other_servers_fn fn, void *arg)
{
    struct mirror *m = mem_alloc(sizeof(*m));
    json_t *own = json_deep_copy(names);
    *m = (struct mirror){.server = server,
                         .kind = {.group = json_str(own, "group"),
                                  .version = json_str(own, "version"),
                                  .plural = json_str(own, "resource"),
                                  .kind = json_str(own, "kind"),
                                  .namespaced = json_bool_at(own, "namespaced")},
                         .names = own,
                         .fn = fn,
                         .arg = arg,
                         .objects = json_object(),
                         .owned = json_object()};
    pthread_mutex_init(&m->lock, NULL);
    return m;
}

void mirror_start(struct mirror *m)
{
    m->ended = false;
    m->pause_us = 0;
    m->started_us = clock_mono_us();
    m->state = MIRROR_AWAITED;
    worker_init(&m->worker, pass, m);
    worker_start(&m->worker, "mirror");
}

void mirror_stop(struct mirror *m)
{
    if (m->state == MIRROR_STOPPED)
        return;
    m->ended = true;
    worker_stop(&m->worker);
    worker_free(&m->worker);
    m->state = MIRROR_STOPPED;
    watch_from(m, NULL);
    replace(m, NULL);
}

void mirror_free(struct mirror *m)
{
    mirror_stop(m);
    pthread_mutex_destroy(&m->lock);
    json_decref(m->objects);
    json_decref(m->owned);
    json_decref(m->names);
    free(m);
}
