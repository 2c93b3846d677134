/* See event.h. */
#include "client/event.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/timefmt.h"
#include "client/event_fold.h"
#include "client/kube.h"
#include "client/stack.h"
#include "codec/json.h"
#include "codec/utf8.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <pthread.h>
#include <string.h>

#define EVENT_QUEUE_MAX 1000
#define EVENT_BATCH_MAX 64
/* Normal events come in runs, as when pods start. They wait so long after a write, to share the next block.
 */
#define EVENT_PAUSE_US 250000

struct event_item {
    struct event_item *next;
    json_t *involved;
    char *type;
    char *reason;
    char *message;
    int64_t now_us;
};

struct event_recorder {
    struct client *client;
    char *component;
    char *host;
    struct event_fold *fold; /* the thread's */
    pthread_t thread;
    pthread_mutex_t lock; /* everything below */
    pthread_cond_t wake;  /* something to write, or the end */
    pthread_cond_t idle;  /* something is written */
    struct event_item *first, **last;
    size_t queued; /* with those that are being written */
    bool urgent;   /* one of them is not to wait */
    bool started, stopping;
};

static void item_free(struct event_item *item)
{
    json_decref(item->involved);
    free(item->type);
    free(item->reason);
    free(item->message);
    free(item);
}

static const char *event_namespace(const json_t *involved)
{
    const char *namespace = json_str_or_empty(involved, "namespace");
    return *namespace ? namespace : "default";
}

/* What one or more items come to. */
struct event_write {
    const struct event_item *item; /* the newest of them */
    struct event_fold_out fold;
    bool create; /* else a count goes up */
};

static void fold_item(struct event_recorder *r, const struct event_item *item, struct event_fold_out *out)
{
    const json_t *o = item->involved;
    mem_auto char *object =
        mem_printf("%s/%s/%s/%s/%s/%s/%s", r->component, item->type, json_str_or_empty(o, "kind"),
                   json_str_or_empty(o, "namespace"), json_str_or_empty(o, "name"),
                   json_str_or_empty(o, "uid"), json_str_or_empty(o, "apiVersion"));
    mem_auto char *kind = mem_printf("%s/%s/%s", object, json_str_or_empty(o, "fieldPath"), item->reason);
    mem_auto char *name =
        mem_printf("%s.%" PRIx64, json_str_or_empty(o, "name"), (uint64_t)item->now_us * 1000);
    struct event_fold_in in = {
        .object = object, .kind = kind, .message = item->message, .name = name, .now_us = item->now_us};
    event_fold_step(r->fold, &in, out);
}

static bool is_same_event(const struct event_write *a, const struct event_write *b)
{
    return !strcmp(a->fold.name, b->fold.name) &&
           !strcmp(event_namespace(a->item->involved), event_namespace(b->item->involved));
}

/* Adds an item to count writes, of which one may be of its event already. Returns their new number. */
static size_t plan_write(struct event_recorder *r, const struct event_item *item, struct event_write *writes,
                         size_t count)
{
    struct event_write write = {.item = item};
    fold_item(r, item, &write.fold);
    if (write.fold.verdict == EVENT_DROP)
        return count;
    write.create = write.fold.verdict == EVENT_CREATE;
    for (size_t i = 0; !write.create && i < count; i++) {
        if (!is_same_event(&writes[i], &write))
            continue;
        writes[i] = (struct event_write){item, write.fold, writes[i].create};
        return count;
    }
    writes[count] = write;
    return count + 1;
}

static json_t *body_of(const struct event_recorder *r, const struct event_write *write)
{
    const struct event_item *item = write->item;
    const struct event_fold_out *fold = &write->fold;
    mem_auto char *message =
        mem_printf("%s%s", fold->combined ? "(combined from similar events): " : "", item->message);
    char first[TIMEFMT_MAX], last[TIMEFMT_MAX];
    timefmt_seconds(first, fold->first_us / 1000000);
    timefmt_seconds(last, item->now_us / 1000000);
    if (!write->create)
        return json_pack("{si ss ss}", "count", (int)fold->count, "lastTimestamp", last, "message", message);
    return json_pack("{ss ss s{ss ss} sO ss ss s{ss ss*} ss ss si ss sn ss ss}", "apiVersion", "v1", "kind",
                     "Event", "metadata", "name", fold->name, "namespace", event_namespace(item->involved),
                     "involvedObject", item->involved, "reason", item->reason, "message", message, "source",
                     "component", r->component, "host", r->host, "firstTimestamp", first, "lastTimestamp",
                     last, "count", (int)fold->count, "type", item->type, "eventTime", "reportingComponent",
                     r->component, "reportingInstance", r->host ? r->host : "");
}

/* Leaves in writes what is still to be done, and returns how many these are. */
static size_t send_writes(struct event_recorder *r, struct event_write *writes, size_t count)
{
    mem_auto struct client_call *calls = mem_calloc(count, sizeof(*calls));
    json_auto_t *bodies = json_array();
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(bodies, body_of(r, &writes[i]));
        calls[i] = (struct client_call){.no_out = true,
                                        .request = {.verb = writes[i].create ? CLIENT_CREATE : CLIENT_PATCH,
                                                    .resource = kube_events,
                                                    .namespace = event_namespace(writes[i].item->involved),
                                                    .name = writes[i].create ? NULL : writes[i].fold.name,
                                                    .patch = CLIENT_PATCH_MERGE,
                                                    .body = json_array_get(bodies, i)}};
    }
    client_do_all(r->client, calls, count);
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        if (writes[i].create && calls[i].err.code) {
            log_debug(r->component, "event %s not recorded: %s", writes[i].fold.name, calls[i].err.message);
            event_fold_forget(r->fold, writes[i].fold.name);
        } else if (calls[i].err.code == ERR_NOT_FOUND) { /* it outlived its time: begin a new one */
            event_fold_forget(r->fold, writes[i].fold.name);
            left = plan_write(r, writes[i].item, writes, left);
        }
    }
    return left;
}

/* What has gathered is written at once, and so shares a block. */
static void write_items(struct event_recorder *r, struct event_item **items, size_t count)
{
    mem_auto struct event_write *writes = mem_calloc(count, sizeof(*writes));
    size_t planned = 0;
    for (size_t i = 0; i < count; i++)
        planned = plan_write(r, items[i], writes, planned);
    while (planned)
        planned = send_writes(r, writes, planned);
    for (size_t i = 0; i < count; i++)
        item_free(items[i]);
}

/* The lock is held. */
static void gather(struct event_recorder *r, int64_t until_us)
{
    const struct timespec until = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    while (!r->stopping && !r->first)
        pthread_cond_wait(&r->wake, &r->lock);
    while (!r->stopping && !r->urgent && clock_mono_us() < until_us)
        pthread_cond_clockwait(&r->wake, &r->lock, CLOCK_MONOTONIC, &until);
}

static void *event_thread(void *arg)
{
    struct event_recorder *r = arg;
    pthread_mutex_lock(&r->lock);
    for (int64_t until_us = 0;; until_us = clock_mono_us() + EVENT_PAUSE_US) {
        gather(r, until_us);
        struct event_item *items[EVENT_BATCH_MAX];
        size_t count = 0;
        for (; r->first && count < EVENT_BATCH_MAX; r->first = r->first->next)
            items[count++] = r->first;
        if (!count)
            break;
        if (!r->first) {
            r->last = &r->first;
            r->urgent = false;
        }
        pthread_mutex_unlock(&r->lock);
        write_items(r, items, count);
        pthread_mutex_lock(&r->lock);
        r->queued -= count;
        pthread_cond_broadcast(&r->idle);
    }
    pthread_mutex_unlock(&r->lock);
    return NULL;
}

/* The thread and its memory are made by the first event: most recorders of an idle node never have one. The
 * lock is held. */
static void event_start(struct event_recorder *r)
{
    r->fold = event_fold_new();
    thread_start_or_abort(&r->thread, THREAD("events", .stack_size = CLIENT_STACK_SIZE), event_thread, r);
    r->started = true;
}

struct event_recorder *event_recorder_new(struct client *client, const char *component, const char *host)
{
    struct event_recorder *r = mem_zalloc(sizeof(*r));
    r->client = client;
    r->component = mem_strdup(component);
    r->host = mem_strdup(host);
    r->last = &r->first;
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->wake, NULL);
    pthread_cond_init(&r->idle, NULL);
    return r;
}

void event_recorder_free(struct event_recorder *r)
{
    if (!r)
        return;
    pthread_mutex_lock(&r->lock);
    r->stopping = true;
    pthread_cond_signal(&r->wake);
    pthread_mutex_unlock(&r->lock);
    if (r->started)
        pthread_join(r->thread, NULL);
    pthread_cond_destroy(&r->wake);
    pthread_cond_destroy(&r->idle);
    pthread_mutex_destroy(&r->lock);
    event_fold_free(r->fold);
    free(r->component);
    free(r->host);
    free(r);
}

void event_recorder_flush(struct event_recorder *r)
{
    pthread_mutex_lock(&r->lock);
    while (r->queued) {
        r->urgent = r->first != NULL;
        pthread_cond_signal(&r->wake);
        pthread_cond_wait(&r->idle, &r->lock);
    }
    pthread_mutex_unlock(&r->lock);
}

/* An ObjectReference to object. */
static json_t *event_involved(const char *api_version, const char *kind, const json_t *object,
                              const char *field_path)
{
    json_t *ref = json_object();
    bool pod = !kind && json_at(object, "spec", "containers");
    json_set_str(ref, "kind", kind ? kind : pod ? "Pod" : "");
    if (*kube_namespace(object))
        json_set_str(ref, "namespace", kube_namespace(object));
    json_set_str(ref, "name", kube_name(object));
    json_set_str(ref, "uid", kube_uid(object));
    json_set_str(ref, "apiVersion", api_version ? api_version : pod ? "v1" : "");
    const char *version = json_str(object, "metadata", "resourceVersion");
    if (version)
        json_set_str(ref, "resourceVersion", version);
    if (field_path)
        json_set_str(ref, "fieldPath", field_path);
    return ref;
}

/* Programs write any bytes, and a text that was cut may end within a character. Takes it over. */
static char *mend(char *message)
{
    struct buf mended = BUF_INIT;
    if (utf8_is_valid(message, strlen(message)))
        return message;
    utf8_append_mended(&mended, message, strlen(message));
    free(message);
    return buf_steal(&mended);
}

/* Takes involved and message over. */
static void event_queue(struct event_recorder *r, json_t *involved, const char *type, const char *reason,
                        char *message)
{
    struct event_item *item = mem_zalloc(sizeof(*item));
    item->involved = involved;
    item->type = mem_strdup(type);
    item->reason = mem_strdup(reason);
    item->message = mend(message);
    item->now_us = clock_wall_us();
    pthread_mutex_lock(&r->lock);
    bool warns = !strcmp(type, EVENT_WARNING); /* a flood of normal events does not drop it */
    bool room = r->queued < (warns ? 2 : 1) * (size_t)EVENT_QUEUE_MAX && !r->stopping;
    if (room) {
        if (!r->started)
            event_start(r);
        *r->last = item;
        r->last = &item->next;
        r->urgent |= ++r->queued >= EVENT_BATCH_MAX || warns;
        if (r->urgent || r->first == item)
            pthread_cond_signal(&r->wake);
    }
    pthread_mutex_unlock(&r->lock);
    if (!room)
        item_free(item);
}

__attribute__((format(printf, 1, 0))) static char *format_message(const char *format, va_list args)
{
    char *message = NULL;
    if (vasprintf(&message, format, args) < 0)
        abort();
    return message;
}

void event_record(struct event_recorder *r, const json_t *object, const char *type, const char *reason,
                  const char *format, ...)
{
    va_list args;
    va_start(args, format);
    event_queue(r, event_involved(json_str(object, "apiVersion"), json_str(object, "kind"), object, NULL),
                type, reason, format_message(format, args));
    va_end(args);
}

void event_record_field(struct event_recorder *r, const json_t *object, const char *field_path,
                        const char *type, const char *reason, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    event_queue(r,
                event_involved(json_str(object, "apiVersion"), json_str(object, "kind"), object, field_path),
                type, reason, format_message(format, args));
    va_end(args);
}

void event_record_kind(struct event_recorder *r, const char *api_version, const char *kind,
                       const json_t *object, const char *type, const char *reason, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    event_queue(r, event_involved(api_version, kind, object, NULL), type, reason,
                format_message(format, args));
    va_end(args);
}
