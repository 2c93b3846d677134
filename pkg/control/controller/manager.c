/* See manager.h. Lock order: a controller's own, the manager's, the reconcilers'. */
#include "controller/manager_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/partition.h"
#include "controller/selection.h"
#include "controller/watched.h"
#include "helpers/partition/minority.h"
#include "object/custom/crd.h"
#include "reconcile/group.h"

#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define WORKERS_DEFAULT 4
#define KEYS_AT_ONCE_MAX 32 /* of one controller, which wait for webhooks */
#define PATIENCE_US 2000000 /* with a watch that delivers nothing */
#define NODE_GRACE_US 10000000LL
#define AGAIN_DELAY_US 50000   /* nodes that come or go at once are one look through everything */
#define AGAIN_PAUSE_US 1000000 /* and one that comes and goes costs one a second at most */
#define NEVER INT64_MAX

/* The garbage collector is for all kinds; the others come with theirs. */
static const struct controller_type *type_at(size_t index)
{
    return index ? controller__types[index - 1] : &garbage_controller;
}

static size_t type_count(void)
{
    return controller__type_count + 1;
}

struct manager {
    struct manager_options options;
    char *ca_pem;
    char *node_name;
    struct controller **controllers;
    pthread_mutex_t watched_lock; /* for changing and copying: */
    struct watched_list watched;
    struct reconcile_group *group;
    struct reconciler *upkeep; /* follows the kinds, and rescans */
    pthread_mutex_t lock;      /* everything below */
    pthread_cond_t told;       /* a kind was rescanned, or that is to end */
    bool other_kinds;          /* are served than those that are watched */
    size_t unsynced;           /* watches that have not delivered everything yet */
    uint64_t synced;           /* NEEDS of those that have */
    int64_t begin_us;     /* no work before, so that keys fold while what exists is told; 0: it has begun */
    int64_t again_due_us; /* when to look through everything once more; NEVER: not */
    int64_t again_last_us;
    bool stopping;
};

static const struct {
    const char *group;
    const char *plural;
    enum kind_id id;
} special_kinds[] = {
    {"", "pods", KIND_POD},
    {"", "nodes", KIND_NODE},
    {"", "services", KIND_SERVICE},
    {"", "endpoints", KIND_ENDPOINTS},
    {"discovery.k8s.io", "endpointslices", KIND_ENDPOINTSLICE},
    {"", "namespaces", KIND_NAMESPACE},
    {"", "configmaps", KIND_CONFIGMAP},
    {"", "secrets", KIND_SECRET},
    {"", "serviceaccounts", KIND_SERVICEACCOUNT},
    {"", "events", KIND_EVENT},
    {"coordination.k8s.io", "leases", KIND_LEASE},
    {"apps", "deployments", KIND_DEPLOYMENT},
    {"apps", "replicasets", KIND_REPLICASET},
    {"rbac.authorization.k8s.io", "clusterroles", KIND_CLUSTERROLE},
    {"", "persistentvolumes", KIND_PERSISTENTVOLUME},
    {"storage.k8s.io", "storageclasses", KIND_STORAGECLASS},
};

enum kind_id kind_id_of(const struct schema_kind *kind)
{
    for (size_t i = 0; i < sizeof(special_kinds) / sizeof(special_kinds[0]); i++) {
        if (!strcmp(kind->plural, special_kinds[i].plural) && !strcmp(kind->group, special_kinds[i].group))
            return special_kinds[i].id;
    }
    return KIND_OTHER;
}

static bool is_about(const struct controller_type *type, const struct client_resource *resource)
{
    return type->kind && !strcmp(type->kind->resource, resource->resource) &&
           !strcmp(type->kind->group, resource->group);
}

static bool is_read_whole(const struct client_resource *resource)
{
    for (size_t i = 0; i < type_count(); i++)
        if (is_about(type_at(i), resource) && !type_at(i)->metadata_only)
            return true;
    return false;
}

static bool is_read_for_ties(const struct watched *w)
{
    return w->id == KIND_CONFIGMAP || (w->kind->custom && !is_read_whole(&w->resource));
}

/* Of most kinds the controllers look only at whose they are and whether they go. */
static struct client_watch *watch_kind(struct manager *m, const struct watched *w, client_watch_fn fn,
                                       void *arg)
{
    if (is_read_for_ties(w))
        return client_watch_start_ties(m->options.client, &w->resource, fn, arg);
    bool metadata = (w->id == KIND_OTHER && !is_read_whole(&w->resource)) || w->id == KIND_SECRET ||
                    w->id == KIND_EVENT || w->id == KIND_LEASE;
    if (metadata)
        return client_watch_start_metadata(m->options.client, &w->resource, fn, arg);
    return client_watch_start(m->options.client, &w->resource, NULL, NULL, fn, arg);
}

void controller_add_after(struct controller *self, const char *key, int64_t delay_us)
{
    if (!self->disabled)
        reconciler_add_after(self->reconciler, key, delay_us);
}

void controller_add(struct controller *self, const char *key)
{
    controller_add_after(self, key, 0);
}

void controller_add_object(struct controller *self, const json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    controller_add(self, key);
}

json_t *controller_reference(const struct controller *self, const json_t *owner)
{
    return kube_controller_ref(self->own->api_version, self->own->kind->kind, owner);
}

/* The one place where work is divided over nodes. */
static bool owns(const struct controller *controller, const char *key)
{
    const struct controller_type *type = controller->type;
    if (!controller->client->ops->owns || (type->shared && type->shared(key)))
        return true;
    mem_auto char *work = mem_printf("%s %s", type->name, key);
    return client_owns(controller->client, type->kind, work, strlen(work));
}

struct watched_copy manager_watched(struct manager *m)
{
    pthread_mutex_lock(&m->watched_lock);
    struct watched_copy copy = {mem_calloc(m->watched.count, sizeof(struct watched)), m->watched.count,
                                kind_set_hold(m->watched.kinds)};
    pthread_mutex_lock(&m->lock);
    for (size_t i = 0; i < copy.count; i++)
        copy.items[i] = *m->watched.items[i];
    pthread_mutex_unlock(&m->lock);
    pthread_mutex_unlock(&m->watched_lock);
    return copy;
}

static void plan_again(struct manager *m);

/* A controller works once the kinds that it needs have been read. The lock is held. */
static void resume_controllers(struct manager *m)
{
    for (size_t i = 0; !m->begin_us && i < type_count(); i++) {
        const struct controller *c = m->controllers[i];
        reconciler_set_paused(c->reconciler, (c->own && !c->own->synced) || (c->type->needs & ~m->synced));
    }
}

static void watch_event(void *arg, enum client_event event, const json_t *object)
{
    struct watched *w = arg;
    struct manager *m = w->manager;
    if (event != CLIENT_SYNCED) {
        for (size_t i = 0; i < type_count(); i++) {
            if (type_at(i)->event && !m->controllers[i]->disabled)
                type_at(i)->event(m->controllers[i], w, event, object);
        }
        return;
    }
    pthread_mutex_lock(&m->lock);
    if (!w->synced) {
        w->synced = true;
        m->synced |= NEEDS(w->id);
        if (w->passed_over)
            plan_again(m);
        if (--m->unsynced == 0 && m->begin_us) {
            m->begin_us = 0;
            reconciler_wake(m->upkeep);
        }
        resume_controllers(m);
    }
    pthread_mutex_unlock(&m->lock);
}

/* Waits, with the lock held, until a time of the monotonic clock or a signal. */
static void wait_until(struct manager *m, int64_t due_us)
{
    const struct timespec until = {.tv_sec = due_us / 1000000, .tv_nsec = due_us % 1000000 * 1000};
    if (due_us == NEVER)
        pthread_cond_wait(&m->told, &m->lock);
    else
        pthread_cond_clockwait(&m->told, &m->lock, CLOCK_MONOTONIC, &until);
}

/* ---- other nodes come and go ---- */

/* Soon everything is looked through once more. The lock is held. */
static void plan_again(struct manager *m)
{
    int64_t due = clock_mono_us() + AGAIN_DELAY_US, next = m->again_last_us + AGAIN_PAUSE_US;
    if (m->again_due_us == NEVER)
        m->again_due_us = due > next ? due : next;
    reconciler_add_after(m->upkeep, "", m->again_due_us - clock_mono_us());
}

static void members_changed(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    plan_again(m);
    pthread_mutex_unlock(&m->lock);
}

/* A kind that is told once more. */
struct telling {
    const struct watched *kind;
    bool told; /* under the manager's lock */
    _Atomic int64_t heard_us;
};

static void again_event(void *arg, enum client_event event, const json_t *object)
{
    struct telling *t = arg;
    struct manager *m = t->kind->manager;
    t->heard_us = clock_mono_us();
    for (size_t i = 0; event == CLIENT_ADDED && i < type_count(); i++) {
        const struct controller_type *type = type_at(i);
        if (m->controllers[i]->disabled)
            continue;
        if (type->again)
            type->again(m->controllers[i], t->kind, object);
        else if (type->event)
            type->event(m->controllers[i], t->kind, CLIENT_ADDED, object);
    }
    if (event != CLIENT_SYNCED)
        return;
    pthread_mutex_lock(&m->lock);
    t->told = true;
    pthread_cond_broadcast(&m->told);
    pthread_mutex_unlock(&m->lock);
}

/* A search for ties is silent for as long as it finds none, and ends by itself unless a webhook converts. */
static int64_t patience_ends(const struct telling *t)
{
    const struct crd_version *custom = t->kind->kind->custom;
    bool searches = is_read_for_ties(t->kind) && !(custom && custom->crd->webhook);
    return searches ? NEVER : t->heard_us + PATIENCE_US;
}

/* By a watch beside the one that goes on, so that no change is missed and no list is held in memory. */
static void tell_kind(struct manager *m, const struct watched *kind)
{
    struct telling t = {.kind = kind, .heard_us = clock_mono_us()};
    struct client_watch *watch = watch_kind(m, kind, again_event, &t);
    pthread_mutex_lock(&m->lock);
    while (!t.told && !m->stopping && !m->other_kinds && clock_mono_us() < patience_ends(&t))
        wait_until(m, patience_ends(&t));
    if (!t.told)
        plan_again(m); /* the other kinds first */
    pthread_mutex_unlock(&m->lock);
    client_watch_stop(watch);
}

/* The lock is held, and is released meanwhile. */
static void tell_again(struct manager *m)
{
    m->again_due_us = NEVER;
    for (size_t i = 0; i < m->watched.count && !m->stopping && !m->other_kinds; i++) {
        struct watched *kind = m->watched.items[i];
        kind->passed_over = !kind->synced;
        if (kind->passed_over)
            continue;
        pthread_mutex_unlock(&m->lock);
        tell_kind(m, kind);
        pthread_mutex_lock(&m->lock);
    }
    if (m->options.other_servers) {
        pthread_mutex_unlock(&m->lock);
        m->options.other_servers->tell(m->options.other_servers, garbage_again_elsewhere, m->controllers[0]);
        pthread_mutex_lock(&m->lock);
    }
    m->again_last_us = clock_mono_us();
    if (m->other_kinds)
        plan_again(m); /* from the start, with those */
}

/* ---- kinds come and go ---- */

static void kinds_changed(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    m->other_kinds = true;
    reconciler_wake(m->upkeep);
    pthread_cond_broadcast(&m->told); /* whoever is told of a kind that is gone would wait for ever */
    pthread_mutex_unlock(&m->lock);
}

/* Of the objects of other servers only the garbage collector hears. */
static void event_elsewhere(void *arg, const struct schema_kind *kind, enum client_event event,
                            const json_t *object)
{
    struct manager *m = arg;
    if (event == CLIENT_SYNCED)
        members_changed(m); /* what refers to objects of the kind may have come before it */
    else
        garbage_event_elsewhere(m->controllers[0], kind, event, object);
}

/* Lists all kinds that are served now, and ends the watches of others. */
static void update_watched(struct manager *m)
{
    long unsynced = watched_list_update(&m->watched, m, client_kinds(m->options.client));
    pthread_mutex_lock(&m->lock);
    m->unsynced += (size_t)unsynced;
    pthread_mutex_unlock(&m->lock);
}

static void start_watches(struct manager *m)
{
    for (size_t i = 0; i < m->watched.count; i++) {
        struct watched *w = m->watched.items[i];
        if (!w->watch)
            w->watch = watch_kind(m, w, watch_event, w);
    }
}

/* The lock is held, and is released meanwhile. */
static void follow_kinds(struct manager *m)
{
    m->other_kinds = false;
    pthread_mutex_unlock(&m->lock);
    unsigned before = m->watched.ever;
    pthread_mutex_lock(&m->watched_lock);
    update_watched(m);
    start_watches(m);
    pthread_mutex_unlock(&m->watched_lock);
    pthread_mutex_lock(&m->lock);
    if (m->watched.ever != before)
        plan_again(m); /* what refers to objects of a kind may have come before it */
}

static int64_t upkeep(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    if (m->other_kinds)
        follow_kinds(m);
    if (m->begin_us && clock_mono_us() >= m->begin_us) {
        m->begin_us = 0;
        resume_controllers(m);
    }
    if (!m->begin_us && clock_mono_us() >= m->again_due_us)
        tell_again(m);
    int64_t due_us = m->begin_us ?: m->again_due_us;
    pthread_mutex_unlock(&m->lock);
    return due_us == NEVER ? RECONCILE_NEVER : due_us - clock_mono_us();
}

/* ---- keys ---- */

static int sync_key(void *arg, const char *key, int64_t *again_us, struct err *err)
{
    struct controller *c = arg;
    int rc = c->type->sync(c, &(struct sync_in){.key = key, .now_us = clock_wall_us()}, again_us, err);
    return rc && (kube_namespace_terminating(err) || minority_has_refused(err)) ? 0 : rc;
}

/* On a minority under Strict only the endpoints follow what happens. Keys without a namespace may lead to
 * several, so they are tried. All keys come again when the view of the partition changes. */
static bool is_read_only(const struct controller *c, const char *key)
{
    const struct controller_type *type = c->type;
    const char *slash = strchr(key, '/');
    if (!slash || !(type->keys ?: type->kind) || !strcmp(type->name, "endpoints") ||
        (type->shared && type->shared(key)))
        return false;
    mem_auto char *namespace = mem_printf("%.*s", (int)(slash - key), key);
    return minority_is_read_only(c->client, namespace);
}

static enum reconcile_turn turn_of(void *arg, const char *key)
{
    struct controller *c = arg;
    if (owns(c, key) && !is_read_only(c, key))
        return client_majority_is_current(c->options->client, PARTITION_CURRENT_US) ? RECONCILE_NOW
                                                                                    : RECONCILE_LATER;
    if (c->type->left_out)
        c->type->left_out(c, key);
    return RECONCILE_SKIP;
}

static char *scope_of(void *arg, const char *key)
{
    const struct controller *c = arg;
    const char *at = c->type->scope ? c->type->scope(key) : key + strspn(key, "?!");
    return mem_strndup(at, strcspn(at, "/|"));
}

/* ---- life ---- */

static void make_controllers(struct manager *m, const json_t *names)
{
    m->controllers = mem_calloc(type_count(), sizeof(struct controller *));
    for (size_t i = 0; i < type_count(); i++) {
        const struct controller_type *type = type_at(i);
        struct controller *c = mem_zalloc(type->size);
        *c = (struct controller){.type = type,
                                 .manager = m,
                                 .client = client_as(m->options.client, type->account),
                                 .options = &m->options,
                                 .disabled = names && !json_object_get(names, type->name)};
        c->reconciler = reconciler_new(&(struct reconciler_options){.name = type->name,
                                                                    .client = m->options.client,
                                                                    .arg = c,
                                                                    .sync = sync_key,
                                                                    .turn = turn_of,
                                                                    .scope = scope_of,
                                                                    .keys = type->keys ?: type->kind,
                                                                    .keys_max = KEYS_AT_ONCE_MAX,
                                                                    .group = m->group});
        reconciler_set_paused(c->reconciler, true);
        if (type->component)
            c->events = event_recorder_new(c->client, type->component, NULL);
        m->controllers[i] = c;
        if (type->start)
            type->start(c);
    }
}

static void find_own_kinds(struct manager *m)
{
    for (size_t i = 0; i < type_count(); i++)
        for (size_t k = 0; k < m->watched.count; k++)
            if (is_about(type_at(i), &m->watched.items[k]->resource))
                m->controllers[i]->own = m->watched.items[k];
}

const char *manager_controller_name(size_t index)
{
    return index < type_count() ? type_at(index)->name : NULL;
}

struct manager *manager_start(const struct manager_options *options)
{
    return manager_start_selected(options, NULL);
}

struct manager *manager_start_selected(const struct manager_options *options, const json_t *names)
{
    struct manager *m = mem_zalloc(sizeof(*m));
    m->options = *options;
    m->options.ca_pem = m->ca_pem = mem_strdup(options->ca_pem);
    m->options.node_name = m->node_name = mem_strdup(options->node_name);
    if (!m->options.node_grace_us)
        m->options.node_grace_us = NODE_GRACE_US;
    pthread_mutex_init(&m->lock, NULL);
    pthread_cond_init(&m->told, NULL);
    pthread_mutex_init(&m->watched_lock, NULL);
    m->begin_us = clock_mono_us() + PATIENCE_US;
    m->again_due_us = NEVER;
    m->group = reconcile_group_new(&(struct reconcile_group_options){
        "controllers", options->workers > 0 ? options->workers : WORKERS_DEFAULT, true, "Controllers"});
    m->upkeep = reconciler_new(&(struct reconciler_options){
        .name = "rescan", .client = options->client, .arg = m, .pass = upkeep, .group = m->group});
    reconciler_set_paused(m->upkeep, true);
    make_controllers(m, names);
    reconciler_follow_kinds(m->upkeep, kinds_changed);
    update_watched(m);
    find_own_kinds(m);
    start_watches(m);
    reconciler_follow_members(m->upkeep, members_changed);
    if (options->other_servers)
        options->other_servers->follow(options->other_servers, event_elsewhere, m);
    reconciler_add_after(m->upkeep, "", PATIENCE_US);
    reconciler_set_paused(m->upkeep, false);
    return m;
}

void manager_stop(struct manager *m)
{
    if (!m)
        return;
    pthread_mutex_lock(&m->lock);
    m->stopping = true;
    pthread_cond_broadcast(&m->told);
    pthread_mutex_unlock(&m->lock);
    reconciler_stop(m->upkeep);   /* and with it the group */
    if (m->options.other_servers) /* only now: a worker must not find their kinds gone */
        m->options.other_servers->follow(m->options.other_servers, NULL, NULL);
    watched_list_free(&m->watched);
    for (size_t i = 0; i < type_count(); i++) {
        if (type_at(i)->stop)
            type_at(i)->stop(m->controllers[i]);
        event_recorder_free(m->controllers[i]->events);
    }
    for (size_t i = 0; i < type_count(); i++) {
        reconciler_free(m->controllers[i]->reconciler);
        free(m->controllers[i]);
    }
    reconciler_free(m->upkeep);
    reconcile_group_free(m->group);
    pthread_mutex_destroy(&m->watched_lock);
    free(m->controllers);
    pthread_cond_destroy(&m->told);
    pthread_mutex_destroy(&m->lock);
    free(m->ca_pem);
    free(m->node_name);
    free(m);
}

static bool has_read_all(struct manager *m)
{
    pthread_mutex_lock(&m->lock);
    bool read = !m->unsynced && !m->other_kinds && m->again_due_us == NEVER;
    pthread_mutex_unlock(&m->lock);
    return read;
}

bool manager_settle(struct manager *m, int timeout_ms)
{
    int64_t until_us = clock_mono_us() + timeout_ms * 1000LL;
    while (!(has_read_all(m) && reconcile_group_await_idle(m->group, until_us) && has_read_all(m))) {
        if (clock_mono_us() >= until_us)
            return false;
        usleep(5000);
    }
    return true;
}
