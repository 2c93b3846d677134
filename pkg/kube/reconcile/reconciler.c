/* A reconciler's sources, and what precedes the sync of a key. See reconciler.h; the threads are in group.c.
 */
#include "reconcile/reconciler_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "quarantine/quarantine.h"
#include "reconcile/workqueue_metrics.h"

#include <stdio.h>
#include <sys/param.h>

#define PASS_POLL_US 20000 /* one key can ask the gate more often than thousands */

/* ---- one key ---- */

static enum reconcile_turn turn_of(const struct reconciler *r, const char *key)
{
    enum reconcile_turn turn = r->o.turn ? r->o.turn(r->o.arg, key) : RECONCILE_NOW;
    if (turn != RECONCILE_NOW || !(r->o.scope || r->o.gate))
        return turn;
    mem_auto char *scope = r->o.scope ? r->o.scope(r->o.arg, key) : NULL;
    return merge_gate_is_open(r->o.client, GATE_ACT, scope ?: r->o.gate) ? RECONCILE_NOW : RECONCILE_LATER;
}

static int sync_key(const struct reconciler *r, const char *key, int64_t *again_us, struct err *err)
{
    char component[96];
    snprintf(component, sizeof(component), "%s controller", r->o.name);
    quarantine_auto struct quarantine_mark mark = {0};
    if (r->o.keys)
        mark = quarantine_begin(&(struct quarantine_work){component, r->o.keys, .key = key});
    if (!mark.refused)
        return r->o.sync(r->o.arg, key, again_us, err);
    *again_us = QUARANTINE_RETRY_US;
    return 0;
}

enum sync_outcome reconciler__run(struct reconciler *r, const char *key, int64_t *again_us)
{
    enum reconcile_turn turn = turn_of(r, key);
    if (turn != RECONCILE_NOW) {
        *again_us = turn == RECONCILE_SKIP ? RECONCILE_NEVER : r->o.pass ? PASS_POLL_US : GATE_POLL_US;
        return SYNC_POSTPONED;
    }
    if (r->o.pass) {
        *again_us = r->o.pass(r->o.arg);
        bool failed = *again_us == RECONCILE_FAILED;
        *again_us = failed ? RECONCILE_NEVER : MAX(*again_us, 0);
        return failed ? SYNC_FAILED : SYNC_DONE;
    }
    struct err err = {0};
    *again_us = 0;
    int rc = sync_key(r, key, again_us, &err);
    if (rc)
        log_write(rc == ERR_CONFLICT || rc == ERR_NOT_FOUND ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN, "controller",
                  "%s %s: %s", r->o.name, key, err.message);
    *again_us = *again_us > 0 ? *again_us : RECONCILE_NEVER;
    return rc ? SYNC_FAILED : SYNC_DONE;
}

int64_t reconcile_until(int64_t due_us)
{
    return due_us == RECONCILE_NEVER ? due_us : MAX(due_us - clock_mono_us(), 1);
}

void reconciler_add(struct reconciler *r, const char *key)
{
    reconciler_add_after(r, key, 0);
}

void reconciler_add_object(struct reconciler *r, const json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    reconciler_add(r, key);
}

void reconciler_wake(void *r)
{
    reconciler_add(r, "");
}

/* ---- sources ---- */

struct watched_sources {
    struct watched_sources *next;
    const struct reconcile_source *sources;
    size_t count;
    struct client_watch *watches[];
};

static void wake_on_event(void *r, enum client_event event, const json_t *object)
{
    (void)event, (void)object;
    reconciler_wake(r);
}

static struct client_watch *start_watch(struct reconciler *r, const struct reconcile_source *source)
{
    struct client *client = r->o.watcher ?: r->o.client;
    client_watch_fn fn = source->fn ?: wake_on_event;
    void *arg = source->fn ? source->arg ?: r->o.arg : r;
    if (source->metadata)
        return client_watch_start_metadata(client, source->resource, fn, arg);
    mem_auto char *here = source->node_field ? mem_printf("%s=%s", source->node_field, r->o.node_name) : NULL;
    return client_watch_start(client, source->resource, source->namespace, here ?: source->selector, fn, arg);
}

/* The group's lock is held. */
static struct watched_sources **place_of(struct reconciler *r, const struct reconcile_source *sources)
{
    struct watched_sources **at = &r->watched;
    while (*at && (*at)->sources != sources)
        at = &(*at)->next;
    return at;
}

void reconciler_watch(struct reconciler *r, const struct reconcile_source *sources)
{
    size_t count = 0;
    while (sources[count].resource)
        count++;
    pthread_mutex_lock(&r->group->lock);
    struct watched_sources **at = place_of(r, sources), *added = NULL;
    if (!*at) {
        *at = added = mem_zalloc(sizeof(*added) + count * sizeof(struct client_watch *));
        added->sources = sources;
        added->count = count;
    }
    pthread_mutex_unlock(&r->group->lock);
    for (size_t i = 0; added && i < count; i++)
        added->watches[i] = start_watch(r, &sources[i]);
}

void reconciler_unwatch(struct reconciler *r, const struct reconcile_source *sources)
{
    pthread_mutex_lock(&r->group->lock);
    struct watched_sources **at = place_of(r, sources), *found = *at;
    if (found)
        *at = found->next;
    pthread_mutex_unlock(&r->group->lock);
    for (size_t i = 0; found && i < found->count; i++)
        client_watch_stop(found->watches[i]);
    free(found);
}

void reconciler_follow_members(struct reconciler *r, void (*fn)(void *arg))
{
    if (!atomic_exchange(&r->follows_members, true))
        client_on_members(r->o.client, fn ?: reconciler_wake, fn ? r->o.arg : r);
}

void reconciler_follow_kinds(struct reconciler *r, void (*fn)(void *arg))
{
    if (atomic_exchange(&r->follows_kinds, true))
        return;
    r->follower = (struct kinds_follower){.fn = fn ?: reconciler_wake, .arg = fn ? r->o.arg : r};
    client_follow_kinds(r->o.client, &r->follower);
}

/* ---- life ---- */

static struct {
    pthread_mutex_t lock; /* before that of a group */
    struct reconciler *first;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

struct reconciler *reconciler_new(const struct reconciler_options *options)
{
    const struct reconcile_group_options own = {options->name, options->keys_max ?: 1, options->resident,
                                                NULL};
    struct reconciler *r = mem_alloc(sizeof(*r));
    *r = (struct reconciler){.o = *options,
                             .group = options->group ?: reconcile_group_new(&own),
                             .queue = workqueue_new(options->backoff_min_us ?: WORKQUEUE_BACKOFF_MIN_US,
                                                    options->backoff_max_us ?: WORKQUEUE_BACKOFF_MAX_US)};
    pthread_mutex_lock(&all.lock);
    r->next_in_process = all.first;
    all.first = r;
    pthread_mutex_lock(&r->group->lock);
    struct reconciler **last = &r->group->members;
    while (*last)
        last = &(*last)->next;
    *last = r;
    pthread_mutex_unlock(&r->group->lock);
    pthread_mutex_unlock(&all.lock);
    return r;
}

const atomic_bool *reconciler_stopping(const struct reconciler *r)
{
    return &r->group->stopping;
}

void reconciler_stop(struct reconciler *r)
{
    reconcile_group_stop(r->group);
    if (atomic_exchange(&r->follows_members, false))
        client_on_members(r->o.client, NULL, NULL);
    if (atomic_exchange(&r->follows_kinds, false))
        client_leave_kinds(r->o.client, &r->follower);
    while (r->watched)
        reconciler_unwatch(r, r->watched->sources);
}

void reconciler_free(struct reconciler *r)
{
    if (!r)
        return;
    reconciler_stop(r);
    pthread_mutex_lock(&all.lock);
    struct reconciler **at = &all.first;
    while (*at != r)
        at = &(*at)->next_in_process;
    *at = r->next_in_process;
    pthread_mutex_unlock(&all.lock);
    if (!r->o.group)
        reconcile_group_free(r->group);
    workqueue_free(r->queue);
    free(r);
}

void reconcile_metrics_put(struct buf *out)
{
    buf_auto struct buf reports = BUF_INIT;
    pthread_mutex_lock(&all.lock);
    for (struct reconciler *r = all.first; r; r = r->next_in_process) {
        pthread_mutex_lock(&r->group->lock);
        const struct workqueue_report report = {r->o.name, workqueue_stats(r->queue, clock_mono_us())};
        pthread_mutex_unlock(&r->group->lock);
        buf_append(&reports, &report, sizeof(report));
    }
    workqueue_metrics_put(out, (const void *)reports.data, reports.len / sizeof(struct workqueue_report));
    pthread_mutex_unlock(&all.lock);
}
