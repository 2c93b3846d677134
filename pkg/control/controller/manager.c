/* See manager.h. Lock order: the manager's lock is the innermost; controllers may hold their own around it.
 */
#include "controller/manager_internal.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/partition.h"
#include "client/worker_group.h"
#include "controller/selection.h"
#include "controller/watched.h"
#include "controller/workqueue_metrics.h"
#include "helpers/partition/minority.h"
#include "object/custom/crd.h"
#include "quarantine/quarantine.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#define WORKERS_DEFAULT 4
#define KEYS_AT_ONCE_MAX 32 /* of one controller, which wait for webhooks */
#define PATIENCE_US 2000000 /* with a watch that delivers nothing */
#define NODE_GRACE_US 10000000LL
#define AGAIN_DELAY_US 50000      /* nodes that come or go at once are one look through everything */
#define AGAIN_PAUSE_US 1000000    /* and one that comes and goes costs one a second at most */
#define SYNC_LIMIT_US 600000000LL /* from when a key is due until it is done */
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

/* A key that a worker is busy with; on that worker's stack. */
struct sync_run {
    struct sync_run *next;
    int64_t begun_us;
};

struct manager {
    struct manager_options options;
    char *ca_pem;
    char *node_name;
    struct controller **controllers;
    bool *disabled;               /* by the index of a controller: it gets no events and no keys */
    pthread_mutex_t watched_lock; /* for changing and copying: */
    struct watched_list watched;
    struct kinds_follower follower;
    struct worker_group *workers;
    struct deadline *deadline; /* of the most urgent key, such as a sweep of garbage or Events */
    pthread_mutex_t lock;      /* everything below */
    pthread_cond_t wake;       /* work, or the end */
    pthread_cond_t idle;       /* a key is done */
    bool other_kinds;          /* are served than those that are watched */
    bool following;            /* the watches are being changed */
    size_t unsynced;           /* watches that have not delivered everything yet */
    uint64_t synced;           /* NEEDS of those that have */
    int64_t begin_us;          /* no work before: keys fold while what exists is told */
    int64_t again_due_us;      /* when to look through everything once more; NEVER: not */
    int64_t again_last_us;
    bool again_runs;
    struct sync_run *runs;
    atomic_bool stopping;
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
    struct manager *m = self->manager;
    if (m->disabled[self->id])
        return;
    pthread_mutex_lock(&m->lock);
    int64_t due_us = clock_mono_us() + delay_us;
    if (due_us < workqueue_due(self->queue))
        deadline_tighten(m->deadline, due_us + SYNC_LIMIT_US);
    workqueue_add(self->queue, self->id, key, due_us);
    if (clock_mono_us() >= m->begin_us)
        pthread_cond_signal(&m->wake);
    pthread_mutex_unlock(&m->lock);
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

bool manager_owns(const struct controller *controller, const char *key)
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

static void watch_event(void *arg, enum client_event event, const json_t *object)
{
    struct watched *w = arg;
    struct manager *m = w->manager;
    if (event != CLIENT_SYNCED) {
        for (size_t i = 0; i < type_count(); i++) {
            if (type_at(i)->event && !m->disabled[i])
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
        if (--m->unsynced == 0)
            m->begin_us = 0;
        if (clock_mono_us() >= m->begin_us)
            pthread_cond_broadcast(&m->wake);
    }
    pthread_mutex_unlock(&m->lock);
}

/* Waits, with the lock held, until a time of the monotonic clock or a signal. */
static void wait_until(struct manager *m, pthread_cond_t *cond, int64_t due_us)
{
    if (due_us == NEVER) {
        pthread_cond_wait(cond, &m->lock);
        return;
    }
    struct timespec until = {.tv_sec = due_us / 1000000, .tv_nsec = due_us % 1000000 * 1000};
    pthread_cond_timedwait(cond, &m->lock, &until);
}

/* ---- other nodes come and go ---- */

/* Soon everything is looked through once more. The lock is held. */
static void plan_again(struct manager *m)
{
    int64_t due = clock_mono_us() + AGAIN_DELAY_US, next = m->again_last_us + AGAIN_PAUSE_US;
    if (m->again_due_us == NEVER)
        m->again_due_us = due > next ? due : next;
}

static void members_changed(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    plan_again(m);
    pthread_cond_signal(&m->wake);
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
        if (m->disabled[i])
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
    pthread_cond_broadcast(&m->idle);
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
        wait_until(m, &m->idle, patience_ends(&t));
    if (!t.told)
        plan_again(m); /* the other kinds first */
    pthread_mutex_unlock(&m->lock);
    client_watch_stop(watch);
}

/* The lock is held, and is released meanwhile. */
static void tell_again(struct manager *m)
{
    m->again_due_us = NEVER;
    m->again_runs = true;
    pthread_cond_signal(&m->wake); /* another worker waits for the next key meanwhile */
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
    m->again_runs = false;
    m->again_last_us = clock_mono_us();
    if (m->other_kinds)
        plan_again(m); /* from the start, with those */
    pthread_cond_broadcast(&m->idle);
}

/* ---- kinds come and go ---- */

static void kinds_changed(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    m->other_kinds = true;
    pthread_cond_signal(&m->wake);
    pthread_cond_broadcast(&m->idle); /* whoever is told of a kind that is gone would wait for ever */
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
    m->following = true;
    while (m->again_runs)
        pthread_cond_wait(&m->idle, &m->lock);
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
    m->following = false;
    pthread_cond_broadcast(&m->wake);
}

/* ---- workers ---- */

/* The lock is held. */
static bool may_work(const struct manager *m, const struct controller *c)
{
    return (!c->own || c->own->synced) && !(c->type->needs & ~m->synced) && c->working < KEYS_AT_ONCE_MAX;
}

/* Whose key is due first, and when; NULL and NEVER: nobody's. The lock is held. */
static struct controller *whose_turn(const struct manager *m, int64_t *due_us)
{
    struct controller *first = NULL;
    *due_us = NEVER;
    for (size_t i = 0; i < type_count(); i++) {
        struct controller *c = m->controllers[i];
        if (workqueue_due(c->queue) < *due_us && may_work(m, c)) {
            first = c;
            *due_us = workqueue_due(c->queue);
        }
    }
    return first;
}

/* The next key that is due; NULL at the end. The lock is held, and is released meanwhile. */
static struct work_item *next_item(struct manager *m)
{
    while (!m->stopping && !worker_group_replaced()) {
        int64_t due, now = clock_mono_us(), again = m->again_runs || m->following ? NEVER : m->again_due_us;
        struct controller *c = whose_turn(m, &due);
        if (m->other_kinds && !m->following)
            follow_kinds(m);
        else if (now < m->begin_us)
            wait_until(m, &m->wake, m->begin_us);
        else if (again <= now)
            tell_again(m);
        else if (c && due <= now)
            return workqueue_take(c->queue, now, &due);
        else
            wait_until(m, &m->wake, due < again ? due : again);
    }
    return NULL;
}

static int sync_key(struct controller *c, const char *key, int64_t *again_us, struct err *err)
{
    char component[96];
    snprintf(component, sizeof(component), "%s controller", c->type->name);
    quarantine_auto struct quarantine_mark mark = {0};
    const struct client_resource *named = c->type->keys ?: c->type->kind;
    if (named)
        mark = quarantine_begin(&(struct quarantine_work){component, named, .key = key});
    if (!mark.refused)
        return c->type->sync(c, &(struct sync_in){.key = key, .now_us = clock_wall_us()}, again_us, err);
    *again_us = QUARANTINE_RETRY_US;
    return 0;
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

static bool is_being_merged(const struct manager *m, const struct controller *c, const char *key)
{
    const char *at = c->type->scope ? c->type->scope(key) : key + strspn(key, "?!");
    mem_auto char *scope = mem_strndup(at, strcspn(at, "/|"));
    return !merge_gate_is_open(m->options.client, GATE_ACT, scope);
}

static void sync_item(struct manager *m, struct work_item *item)
{
    struct controller *c = m->controllers[item->owner];
    struct err err = {0};
    int64_t again_us = 0;
    int rc = 0;
    bool owns = manager_owns(c, item->key) && !is_read_only(c, item->key);
    if (owns && (is_being_merged(m, c, item->key) ||
                 !client_majority_is_current(m->options.client, PARTITION_CURRENT_US))) {
        again_us = GATE_POLL_US;
    } else if (owns) {
        rc = sync_key(c, item->key, &again_us, &err);
        if (rc && (kube_namespace_terminating(&err) || minority_has_refused(&err)))
            rc = 0;
    } else if (c->type->left_out) {
        c->type->left_out(c, item->key);
    }
    if (rc)
        log_write(rc == ERR_CONFLICT || rc == ERR_NOT_FOUND ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN, "controller",
                  "%s %s: %s", c->type->name, item->key, err.message);
    int64_t now = clock_mono_us();
    pthread_mutex_lock(&m->lock);
    c->working--;
    workqueue_done(c->queue, item, rc != 0, again_us > 0 ? now + again_us : 0, now);
    pthread_cond_broadcast(&m->idle);
    /* What has just become due may be another worker's. */
    pthread_cond_signal(&m->wake);
}

/* The lock is held. */
static void end_run(struct manager *m, const struct sync_run *run)
{
    int64_t oldest_us = NEVER;
    struct sync_run **at = &m->runs;
    while (*at != run)
        at = &(*at)->next;
    *at = run->next;
    for (const struct sync_run *other = m->runs; other; other = other->next)
        oldest_us = MIN(oldest_us, other->begun_us);
    for (size_t i = 0; i < type_count(); i++)
        oldest_us = MIN(oldest_us, workqueue_due(m->controllers[i]->queue));
    deadline_set(m->deadline, oldest_us > NEVER - SYNC_LIMIT_US ? DEADLINE_NONE : oldest_us + SYNC_LIMIT_US);
}

static void work(void *arg)
{
    struct manager *m = arg;
    pthread_mutex_lock(&m->lock);
    for (struct work_item *item; (item = next_item(m));) {
        struct sync_run run = {m->runs, clock_mono_us()};
        m->runs = &run;
        m->controllers[item->owner]->working++;
        pthread_cond_signal(&m->wake); /* the others may not be waiting for the key that is due next */
        pthread_mutex_unlock(&m->lock);
        sync_item(m, item); /* returns with the lock held */
        end_run(m, &run);
    }
    pthread_mutex_unlock(&m->lock);
}

static void make_controllers(struct manager *m, const json_t *names)
{
    m->disabled = mem_calloc(type_count(), sizeof(*m->disabled));
    m->controllers = mem_calloc(type_count(), sizeof(struct controller *));
    for (size_t i = 0; i < type_count(); i++) {
        const struct controller_type *type = type_at(i);
        struct controller *c = mem_zalloc(type->size);
        *c = (struct controller){.type = type,
                                 .manager = m,
                                 .client = client_as(m->options.client, type->account),
                                 .queue = workqueue_new(),
                                 .options = &m->options,
                                 .id = (int)i};
        if (type->component)
            c->events = event_recorder_new(c->client, type->component, NULL);
        m->controllers[i] = c;
        m->disabled[i] = names && !json_object_get(names, type->name);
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

static void init_conds(struct manager *m)
{
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&m->wake, &attr);
    pthread_cond_init(&m->idle, &attr);
    pthread_condattr_destroy(&attr);
}

const char *manager_controller_name(size_t index)
{
    return index < type_count() ? type_at(index)->name : NULL;
}

int manager_start(struct manager **out, const struct manager_options *options, struct err *err)
{
    return manager_start_selected(out, options, NULL, err);
}

int manager_start_selected(struct manager **out, const struct manager_options *options, const json_t *names,
                           struct err *err)
{
    struct manager *m = mem_zalloc(sizeof(*m));
    m->options = *options;
    m->options.ca_pem = m->ca_pem = mem_strdup(options->ca_pem);
    m->options.node_name = m->node_name = mem_strdup(options->node_name);
    if (!m->options.node_grace_us)
        m->options.node_grace_us = NODE_GRACE_US;
    pthread_mutex_init(&m->lock, NULL);
    init_conds(m);
    pthread_mutex_init(&m->watched_lock, NULL);
    m->begin_us = clock_mono_us() + PATIENCE_US;
    m->again_due_us = NEVER;
    m->deadline = deadline_new("Controllers", NULL, NULL, NULL);
    make_controllers(m, names);
    m->follower = (struct kinds_follower){.fn = kinds_changed, .arg = m};
    client_follow_kinds(options->client, &m->follower);
    update_watched(m);
    find_own_kinds(m);
    start_watches(m);
    client_on_members(options->client, members_changed, m);
    if (options->other_servers)
        options->other_servers->follow(options->other_servers, event_elsewhere, m);
    m->workers = worker_group_start("controllers", options->workers > 0 ? options->workers : WORKERS_DEFAULT,
                                    work, m, err);
    if (!m->workers) {
        manager_stop(m);
        return ERR_UNAVAILABLE;
    }
    *out = m;
    return 0;
}

void manager_stop(struct manager *m)
{
    if (!m)
        return;
    client_on_members(m->options.client, NULL, NULL);
    client_leave_kinds(m->options.client, &m->follower);
    pthread_mutex_lock(&m->lock);
    m->stopping = true;
    pthread_cond_broadcast(&m->wake);
    pthread_cond_broadcast(&m->idle);
    pthread_mutex_unlock(&m->lock);
    worker_group_join(m->workers);
    if (m->options.other_servers) /* only now: a worker must not find their kinds gone */
        m->options.other_servers->follow(m->options.other_servers, NULL, NULL);
    watched_list_free(&m->watched);
    for (size_t i = 0; i < type_count(); i++) {
        if (type_at(i)->stop)
            type_at(i)->stop(m->controllers[i]);
        event_recorder_free(m->controllers[i]->events);
        workqueue_free(m->controllers[i]->queue);
        free(m->controllers[i]);
    }
    pthread_mutex_destroy(&m->watched_lock);
    deadline_free(m->deadline);
    free(m->controllers);
    free(m->disabled);
    pthread_cond_destroy(&m->wake);
    pthread_cond_destroy(&m->idle);
    pthread_mutex_destroy(&m->lock);
    free(m->ca_pem);
    free(m->node_name);
    free(m);
}

void manager_metrics_put(struct manager *m, struct buf *out)
{
    mem_auto struct workqueue_report *queues = mem_calloc(type_count(), sizeof(*queues));
    pthread_mutex_lock(&m->lock);
    int64_t now = clock_mono_us();
    for (size_t i = 0; i < type_count(); i++)
        queues[i] =
            (struct workqueue_report){type_at(i)->name, workqueue_stats(m->controllers[i]->queue, now)};
    pthread_mutex_unlock(&m->lock);
    workqueue_metrics_put(out, queues, type_count());
}

/* The lock is held. */
static bool is_idle(const struct manager *m)
{
    for (size_t i = 0; i < type_count(); i++)
        if (!workqueue_idle(m->controllers[i]->queue, clock_mono_us()))
            return false;
    return !m->unsynced && !m->again_runs && !m->other_kinds && !m->following && m->again_due_us == NEVER;
}

bool manager_settle(struct manager *m, int timeout_ms)
{
    int64_t deadline = clock_mono_us() + timeout_ms * 1000LL;
    bool idle = false;
    pthread_mutex_lock(&m->lock);
    while (!(idle = is_idle(m)) && clock_mono_us() < deadline)
        wait_until(m, &m->idle, clock_mono_us() + 5000);
    pthread_mutex_unlock(&m->lock);
    return idle;
}
