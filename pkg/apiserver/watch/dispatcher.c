/*
 * The watch dispatcher: takes each block's changes from the ledger and publishes them to the watches. See
 * dispatcher_internal.h.
 */
#include "watch/dispatcher_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "context/internal_object.h"
#include "context/object_bytes.h"
#include "validator/rbac_policy.h"
#include "watch/await.h"

static struct dispatcher_channel *find_channel(struct dispatcher *hub, const char *group,
                                               const char *resource)
{
    struct dispatcher_channel *channel = hub->channels;
    while (channel && (strcmp(channel->resource, resource) != 0 || strcmp(channel->group, group) != 0))
        channel = channel->next;
    return channel;
}

/* One per stored resource, whatever the number of its versions. */
static struct dispatcher_channel *open_channel(struct dispatcher *hub, const struct schema_kind *kind)
{
    struct dispatcher_channel *channel = find_channel(hub, kind->group, kind->plural);
    if (channel)
        return channel;
    channel = mem_zalloc(sizeof(*channel));
    channel->group = mem_strdup(kind->group);
    channel->resource = mem_strdup(kind->plural);
    channel->next = hub->channels;
    hub->channels = channel;
    return channel;
}

static void close_channel(struct dispatcher *hub, struct dispatcher_channel *channel)
{
    struct dispatcher_channel **at = &hub->channels;
    while (*at != channel)
        at = &(*at)->next;
    *at = channel->next;
    dispatcher_window_clear(hub, channel);
    free(channel->group);
    free(channel->resource);
    free(channel);
}

static bool is_new_and_loose(const struct state_change *change)
{
    const struct state_object *object = &change->object;
    return change->type == STATE_ADDED && object->encoding == TX_CONTENT_PLAIN &&
           !object_is_tied((const char *)object->content, object->content_len);
}

/* Whether a change says no more of ties than the one before it in its block. */
static bool repeats(const struct state_change *change, const struct state_change *before)
{
    const struct resource_key *a = &change->object.key, *b = &before->object.key;
    return before->type == STATE_ADDED && !strcmp(a->resource, b->resource) && !strcmp(a->group, b->group) &&
           !strcmp(a->namespace, b->namespace) && is_new_and_loose(change);
}

/* before: NULL where each change counts. */
static void publish_change(struct dispatcher *hub, const struct state_change *change,
                           const struct state_change *before, struct dispatcher_position at)
{
    struct dispatcher_channel *channel =
        find_channel(hub, change->object.key.group, change->object.key.resource);
    if (!channel)
        return;
    if (before && channel->tied == channel->watch_count && repeats(change, before)) {
        channel->thinned = at;
        return;
    }
    struct dispatcher_event *event = dispatcher_event_new(hub->server, change, channel->selecting > 0);
    event->at = at;
    dispatcher_window_push(hub, channel, event);
    channel->touched = true;
}

static void add_waking(struct dispatcher *hub, struct api_watch *watch, size_t *count)
{
    if (!watch->armed || !watch->wake)
        return;
    if (*count == hub->waking_cap) {
        hub->waking_cap = hub->waking_cap ? 2 * hub->waking_cap : 16;
        hub->waking = mem_reallocarray(hub->waking, hub->waking_cap, sizeof(struct api_watch *));
    }
    watch->armed = false;
    watch->waking = true;
    hub->waking[(*count)++] = watch;
}

/* Marks the watches that have something to read now; due: bookmarks too; all: those that waited for a switch.
 */
static size_t collect_waking(struct dispatcher *hub, bool due, bool all)
{
    size_t count = 0;
    for (struct dispatcher_channel *channel = hub->channels; channel; channel = channel->next) {
        bool reached = channel->awaited_rv && channel->awaited_rv <= hub->head_rv;
        bool touched = channel->touched || reached;
        channel->touched = false;
        if (reached)
            channel->awaited_rv = 0; /* who is still ahead says so again */
        if (!touched && !due)
            continue;
        for (struct api_watch *watch = channel->watches; watch; watch = watch->next) {
            watch->bookmark_due |= due && watch->bookmarks;
            if (touched || all || watch->bookmark_due)
                add_waking(hub, watch, &count);
        }
    }
    return count;
}

/* Calls them without the lock, so that a wake may take locks of its own. */
static void wake_all(struct dispatcher *hub, size_t count)
{
    if (!count)
        return;
    hub->in_round = true;
    pthread_mutex_unlock(&hub->lock);
    for (size_t i = 0; i < count; i++)
        hub->waking[i]->wake(hub->waking[i]->wake_arg);
    pthread_mutex_lock(&hub->lock);
    for (size_t i = 0; i < count; i++)
        hub->waking[i]->waking = false;
    hub->in_round = false;
    pthread_cond_broadcast(&hub->woken);
}

void dispatcher_lock_for_round(struct dispatcher *hub)
{
    pthread_mutex_lock(&hub->lock);
    while (hub->in_round)
        pthread_cond_wait(&hub->woken, &hub->lock);
}

void dispatcher_wake_touched(struct dispatcher *hub)
{
    wake_all(hub, collect_waking(hub, false, false));
}

void dispatcher_wake_kind(struct api_server *server, const struct schema_kind *kind)
{
    struct dispatcher *hub = server->hub;
    dispatcher_lock_for_round(hub);
    struct dispatcher_channel *channel = find_channel(hub, kind->group, kind->plural);
    if (channel) {
        channel->touched = true;
        dispatcher_wake_touched(hub);
    }
    pthread_mutex_unlock(&hub->lock);
}

void dispatcher_on_revocation(struct api_server *server, void (*fn)(void *arg), void *arg)
{
    pthread_mutex_lock(&server->hub->lock);
    server->hub->on_revocation = fn;
    server->hub->on_revocation_arg = arg;
    pthread_mutex_unlock(&server->hub->lock);
}

static bool may_revoke(const struct state_change *change)
{
    static const char *const bound_to[] = {"serviceaccounts", "pods", "secrets", "nodes"};
    const struct resource_key *key = &change->object.key;
    bool gone = change->type == STATE_DELETED && !*key->group;
    for (size_t i = 0; gone && i < sizeof(bound_to) / sizeof(*bound_to); i++)
        if (!strcmp(key->resource, bound_to[i]))
            return true;
    return change->type == STATE_ADDED ? internal_object_is_key(key, INTERNAL_REVOCATIONS)
                                       : rbac_is_policy_key(key);
}

static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    (void)height;
    struct dispatcher *hub = arg;
    int64_t now = clock_mono_us();
    uint64_t branch = ledger_branch(hub->server->ledger);
    dispatcher_lock_for_round(hub);
    bool switched = branch != hub->branch, revokes = switched;
    for (size_t i = 0; !revokes && i < count; i++)
        revokes = may_revoke(&changes[i]);
    if (revokes && hub->on_revocation)
        hub->on_revocation(hub->on_revocation_arg);
    mem_auto struct state_change *folded = switched ? NULL : dispatcher_fold_block(changes, &count);
    changes = folded ?: changes;
    for (size_t i = 0; i < count; i++) {
        struct dispatcher_position on_branch = {branch, changes[i].object.rv}, between = {branch - 1, i + 1};
        publish_change(hub, &changes[i], i && !switched ? &changes[i - 1] : NULL,
                       switched ? between : on_branch);
    }
    hub->head_rv = head_rv;
    if (switched) {
        dispatcher_listed_compare(hub, changes, count);
        hub->branch = branch;
        hub->switch_rv = head_rv;
        dispatcher_note_fork(hub);
        pthread_cond_broadcast(&hub->told);
    }
    dispatcher_window_trim(hub, now);
    /* After a switch many a client knows only positions that are no more. */
    bool due = switched || now - hub->bookmarked_us >= DISPATCHER_BOOKMARK_US;
    if (due)
        hub->bookmarked_us = now;
    wake_all(hub, collect_waking(hub, due, switched));
    pthread_mutex_unlock(&hub->lock);
    awaits_on_block(hub->server->awaits);
}

bool dispatcher_await_published(struct api_server *server, int64_t until_us)
{
    struct dispatcher *hub = server->hub;
    struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&hub->lock);
    while (!rc && !hub->stopping && ledger_branch(server->ledger) % 2)
        rc = until_us == INT64_MAX ? pthread_cond_wait(&hub->told, &hub->lock)
                                   : pthread_cond_clockwait(&hub->told, &hub->lock, CLOCK_MONOTONIC, &at);
    bool told = !rc && !hub->stopping;
    pthread_mutex_unlock(&hub->lock);
    return told;
}

void dispatcher_end_waits(struct api_server *server)
{
    struct dispatcher *hub = server->hub;
    if (!hub)
        return;
    pthread_mutex_lock(&hub->lock);
    hub->stopping = true;
    pthread_cond_broadcast(&hub->told);
    pthread_mutex_unlock(&hub->lock);
}

int dispatcher_start(struct api_server *server, struct err *err)
{
    (void)err;
    struct dispatcher *hub = mem_zalloc(sizeof(*hub));
    hub->server = server;
    pthread_mutex_init(&hub->lock, NULL);
    pthread_cond_init(&hub->woken, NULL);
    pthread_cond_init(&hub->told, NULL);
    hub->bookmarked_us = clock_mono_us();
    server->hub = hub;
    ledger_subscribe(server->ledger, on_block, hub);
    /* Blocks that were made before the subscription are history; those after it are published. A block
     * between the two lines is both, which does no harm. */
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    uint64_t rv = ops->snapshot_rv(snapshot);
    ops->snapshot_end(snapshot);
    pthread_mutex_lock(&hub->lock);
    if (!hub->branch) {
        hub->branch = ledger_branch(server->ledger) & ~1ull;
        hub->head_rv = hub->head_rv < rv ? rv : hub->head_rv;
    }
    pthread_mutex_unlock(&hub->lock);
    return 0;
}

/* What nobody watched was not kept: a new channel's window begins now. */
uint64_t dispatcher_attach(struct dispatcher *hub, struct api_watch *watch)
{
    pthread_mutex_lock(&hub->lock);
    struct dispatcher_channel *channel = watch->channel = open_channel(hub, watch->kind);
    uint64_t branch = hub->branch;
    struct dispatcher_position head = {branch, hub->head_rv};
    if (!channel->watch_count++)
        channel->complete_since = channel->old_since = head;
    if (watch->selects && !channel->selecting++)
        channel->old_since = head;
    watch->entry = (struct dispatcher_position){branch, hub->switch_rv};
    watch->fork_rv = UINT64_MAX;
    watch->next = channel->watches;
    if (watch->next)
        watch->next->previous = watch;
    channel->watches = watch;
    pthread_mutex_unlock(&hub->lock);
    return branch;
}

static void detach(struct dispatcher *hub, struct dispatcher_channel *channel, struct api_watch *watch)
{
    if (watch->previous)
        watch->previous->next = watch->next;
    else
        channel->watches = watch->next;
    if (watch->next)
        watch->next->previous = watch->previous;
    channel->selecting -= watch->selects;
    channel->tied -= watch->tied;
    if (!--channel->watch_count)
        close_channel(hub, channel);
    watch->channel = NULL;
    watch->hub = NULL;
}

void api_watch_on_ready(struct api_watch *watch, void (*wake)(void *arg), void *arg)
{
    if (!watch->hub)
        return;
    pthread_mutex_lock(&watch->hub->lock);
    watch->wake = wake;
    watch->wake_arg = arg;
    pthread_mutex_unlock(&watch->hub->lock);
}

void dispatcher_watch_detach(struct api_watch *watch)
{
    struct dispatcher *hub = watch->hub;
    if (!hub)
        return;
    pthread_mutex_lock(&hub->lock);
    while (watch->waking)
        pthread_cond_wait(&hub->woken, &hub->lock);
    detach(hub, watch->channel, watch);
    pthread_mutex_unlock(&hub->lock);
}

void dispatcher_stop(struct api_server *server)
{
    struct dispatcher *hub = server->hub;
    if (!hub)
        return;
    ledger_subscribe(server->ledger, NULL, NULL);
    dispatcher_confirm_end(hub);
    /* Whoever reads the watches has stopped before (http_stop, the local clients' ends). */
    while (hub->channels)
        detach(hub, hub->channels, hub->channels->watches);
    pthread_mutex_destroy(&hub->lock);
    pthread_cond_destroy(&hub->woken);
    pthread_cond_destroy(&hub->told);
    buf_free(&hub->listed);
    free(hub->waking);
    free(hub);
    server->hub = NULL;
}
