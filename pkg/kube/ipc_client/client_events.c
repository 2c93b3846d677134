/*
 * The watches of a client, and its news of the members; see ipc_client.h. One thread reads them, from the
 * first watch on. When the other process has ended, it starts the watches again with the next one.
 */
#include "ipc_client/ipc_client_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/watchdog.h"
#include "client/kube.h"
#include "client/stack.h"
#include "codec/json.h"

#include <sys/socket.h>
#include <unistd.h>

#define RECONNECT_US 100000

struct ipc_watch {
    struct client_watch base;
    struct ipc_watch *next;
    json_t *request;
    client_watch_fn fn;
    void *arg;

    /* The reader's. */
    json_t *known;  /* by key: the last object, or in a watch of metadata "UID VERSION" */
    json_t *unseen; /* those of them that the present process has yet to list */
    bool synced;
};

/* ---- events of one watch ---- */

static json_t *version_text(const json_t *object)
{
    return json_sprintf("%s %s", kube_uid(object), json_str_or_empty(object, "metadata", "resourceVersion"));
}

/* A new object from a member of `known`. */
static json_t *last_object(const char *key, json_t *known)
{
    if (json_is_object(known))
        return json_incref(known);
    const char *namespace, *name, *uid = json_or_empty_(known);
    mem_auto char *parts = mem_strdup(key);
    size_t uid_len = strcspn(uid, " ");
    kube_key_split(parts, &namespace, &name);
    return json_pack("{s{ss* ss ss% ss}}", "metadata", "namespace",
                     namespace && *namespace ? namespace : NULL, "name", name, "uid", uid, uid_len,
                     "resourceVersion", uid + uid_len + 1);
}

/* What the event is for an object that was known before the other process started. False: no news. */
static bool compare(struct ipc_watch *w, const char *key, const json_t *object, enum client_event *event)
{
    json_auto_t *before = last_object(key, json_object_get(w->unseen, key));
    json_auto_t *old = version_text(before), *new = version_text(object);
    json_object_del(w->unseen, key);
    if (strcmp(kube_uid(before), kube_uid(object)) != 0)
        w->fn(w->arg, CLIENT_DELETED, before);
    else if (*event == CLIENT_ADDED)
        *event = CLIENT_MODIFIED;
    return *event == CLIENT_DELETED || !json_equal(old, new);
}

static void take_object(struct ipc_watch *w, enum client_event event, json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    bool is_news = !json_object_get(w->unseen, key) || compare(w, key, object, &event);
    if (event == CLIENT_DELETED)
        json_object_del(w->known, key);
    else
        json_object_set_new(
            w->known, key, json_bool_at(w->request, "metadata") ? version_text(object) : json_incref(object));
    if (is_news)
        w->fn(w->arg, event, object);
}

static void take_synced(struct ipc_watch *w)
{
    const char *key;
    json_t *known;
    json_object_foreach(w->unseen, key, known)
    {
        json_auto_t *object = last_object(key, known);
        json_object_del(w->known, key);
        w->fn(w->arg, CLIENT_DELETED, object);
    }
    json_decref(w->unseen);
    w->unseen = NULL;
    if (!w->synced)
        w->fn(w->arg, CLIENT_SYNCED, NULL);
    w->synced = true;
}

/* ---- the reader; all with the lock, which is released for callbacks and waits ---- */

static void send_message(const struct ipc_client *c, const json_t *message)
{
    if (c->events_fd >= 0)
        ipc_send(&(struct ipc_socket){.fd = c->events_fd}, message, NULL);
}

static void begin_callback(struct ipc_client *c, const void *whose)
{
    c->busy = whose;
    pthread_mutex_unlock(&c->lock);
    watchdog_enter("a watch dispatcher");
}

static void end_callback(struct ipc_client *c)
{
    watchdog_leave();
    pthread_mutex_lock(&c->lock);
    c->busy = NULL;
    pthread_cond_broadcast(&c->changed);
}

static void announce_members(struct ipc_client *c)
{
    client_members_fn fn = c->members_fn;
    void *arg = c->members_arg;
    begin_callback(c, &c->members_fn);
    if (fn)
        fn(arg);
    end_callback(c);
}

static void dispatch(struct ipc_client *c, const json_t *message)
{
    struct ipc_watch *w = c->watches;
    while (w && !json_equal(json_at(w->request, "watch"), json_at(message, "id")))
        w = w->next;
    if (json_at(message, "members"))
        announce_members(c);
    if (!w)
        return;
    enum client_event event = json_int_or(0, message, "event");
    begin_callback(c, w);
    if (event == CLIENT_SYNCED)
        take_synced(w);
    else
        take_object(w, event, json_at(message, "object"));
    end_callback(c);
}

/* Until the other process closes the socket. One that serves sends a message first of all. */
static void read_events(struct ipc_client *c, int fd)
{
    bool served = false;
    c->events_fd = fd;
    for (struct ipc_watch *w = c->watches; w; w = w->next) {
        json_decref(w->unseen);
        w->unseen = json_copy(w->known);
        send_message(c, w->request);
    }
    for (bool open = true; open && !c->stopping; served |= open) {
        json_auto_t *message = NULL;
        pthread_mutex_unlock(&c->lock);
        open = ipc_receive(&(struct ipc_socket){.fd = fd}, &message, NULL);
        pthread_mutex_lock(&c->lock);
        dispatch(c, message);
    }
    c->events_fd = -1;
    close(fd);
    if (served)
        announce_members(c);
}

static void *reader_main(void *arg)
{
    struct ipc_client *c = arg;
    for (bool stopping = false; !stopping;) {
        int fd = ipc_open(c->o.ipc, ipc_client__call(c, CALL_EVENTS, NULL), IPC_GIVE_UP);
        pthread_mutex_lock(&c->lock);
        if (fd >= 0)
            read_events(c, fd);
        int64_t until_us = clock_mono_us() + RECONNECT_US;
        if (!c->stopping)
            pthread_cond_clockwait(&c->changed, &c->lock, CLOCK_MONOTONIC,
                                   &(struct timespec){until_us / 1000000, until_us % 1000000 * 1000});
        stopping = c->stopping;
        pthread_mutex_unlock(&c->lock);
    }
    return NULL;
}

static void ensure_reader(struct ipc_client *c)
{
    if (!c->has_reader)
        thread_start_or_abort(&c->reader, THREAD("ipc-events", .stack_size = CLIENT_STACK_SIZE), reader_main,
                              c);
    c->has_reader = true;
}

/* ---- other threads ---- */

/* Takes the request. */
static struct client_watch *start(struct client *client, json_t *request, client_watch_fn fn, void *arg)
{
    struct ipc_client *c = (struct ipc_client *)client;
    struct ipc_watch *w = mem_alloc(sizeof(*w));
    pthread_mutex_lock(&c->lock);
    *w = (struct ipc_watch){{client}, c->watches, request, fn, arg, .known = json_object()};
    c->watches = w;
    json_set_int(request, "watch", ++c->last_id);
    send_message(c, request);
    ensure_reader(c);
    pthread_mutex_unlock(&c->lock);
    return &w->base;
}

struct client_watch *ipc_client__watch(struct client *client, const struct client_resource *resource,
                                       const char *namespace, const char *field_selector, client_watch_fn fn,
                                       void *arg)
{
    return start(client,
                 json_pack("{so ss* ss*}", "resource", ipc_client__encode_resource(resource), "namespace",
                           namespace, "fieldSelector", field_selector),
                 fn, arg);
}

/* Ties are left out: a list in which one object stands for others cannot be compared with what is known. */
struct client_watch *ipc_client__watch_metadata(struct client *client, const struct client_resource *resource,
                                                bool ties, client_watch_fn fn, void *arg)
{
    (void)ties;
    return start(client,
                 json_pack("{so sb}", "resource", ipc_client__encode_resource(resource), "metadata", true),
                 fn, arg);
}

void ipc_client__watch_stop(struct client_watch *watch)
{
    struct ipc_client *c = (struct ipc_client *)watch->client;
    struct ipc_watch *w = (struct ipc_watch *)watch, **at = &c->watches;
    json_auto_t *message = json_pack("{sO}", "stop", json_at(w->request, "watch"));
    pthread_mutex_lock(&c->lock);
    while (*at != w)
        at = &(*at)->next;
    *at = w->next;
    send_message(c, message);
    while (c->busy == w)
        pthread_cond_wait(&c->changed, &c->lock);
    pthread_mutex_unlock(&c->lock);
    json_decref(w->request);
    json_decref(w->known);
    json_decref(w->unseen);
    free(w);
}

void ipc_client__on_members(struct client *client, client_members_fn fn, void *arg)
{
    struct ipc_client *c = (struct ipc_client *)client;
    pthread_mutex_lock(&c->lock);
    c->members_fn = fn;
    c->members_arg = arg;
    if (fn)
        ensure_reader(c);
    while (c->busy == &c->members_fn)
        pthread_cond_wait(&c->changed, &c->lock);
    pthread_mutex_unlock(&c->lock);
}

void ipc_client__stop_events(struct ipc_client *c)
{
    pthread_mutex_lock(&c->lock);
    c->stopping = true;
    if (c->events_fd >= 0)
        shutdown(c->events_fd, SHUT_RDWR);
    pthread_cond_broadcast(&c->changed);
    pthread_mutex_unlock(&c->lock);
    if (c->has_reader)
        pthread_join(c->reader, NULL);
}
