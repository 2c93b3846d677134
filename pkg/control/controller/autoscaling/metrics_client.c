/* See metrics_client.h. */
#include "controller/autoscaling/metrics_client.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "codec/json.h"

#include <sys/queue.h>

#define THREADS_MAX 8

/* One that is queued, or being taken. */
struct reading {
    struct task task;
    struct metrics_client *readings;
    char *path;
    LIST_ENTRY(reading) link;
};

struct metrics_client {
    struct metrics_source source;
    void (*ready)(void *arg, const char *key);
    void *arg;
    struct pool *pool;
    pthread_mutex_t lock; /* taken before the pool's */
    json_t *taken;        /* path -> {"at", "answer"} */
    json_t *waiting;      /* path -> the keys that wait for it, as a set */
    LIST_HEAD(, reading) pending;
};

static void reading_free(struct task *task)
{
    struct reading *reading = (struct reading *)task; /* its first member */
    free(reading->path);
    free(reading);
}

struct metrics_client *metrics_client_new(const struct metrics_source *source,
                                          void (*ready)(void *arg, const char *key), void *arg)
{
    static const struct pool_options options = {.thread.name = "readings", .threads_max = THREADS_MAX};
    struct metrics_client *r = mem_alloc(sizeof(*r));
    *r = (struct metrics_client){.source = *source,
                                 .ready = ready,
                                 .arg = arg,
                                 .pool = pool_new(&options),
                                 .taken = json_object(),
                                 .waiting = json_object()};
    pthread_mutex_init(&r->lock, NULL);
    return r;
}

void metrics_client_free(struct metrics_client *r)
{
    pool_free(r->pool);
    for (struct reading *reading = LIST_FIRST(&r->pending), *next; reading; reading = next) {
        next = LIST_NEXT(reading, link);
        reading_free(&reading->task);
    }
    json_decref(r->taken);
    json_decref(r->waiting);
    pthread_mutex_destroy(&r->lock);
    free(r);
}

static int64_t take(struct task *task)
{
    struct reading *reading = (struct reading *)task;
    struct metrics_client *r = reading->readings;
    const char *path = reading->path;
    struct err err = {0};
    json_t *answer = NULL, *unused;
    const char *key;
    if (r->source.get(r->source.arg, path, &answer, &err))
        answer = json_string(err.message) ?: json_string(err_reason(err.code));
    pthread_mutex_lock(&r->lock);
    json_object_set_new(r->taken, path,
                        json_pack("{sI so}", "at", (json_int_t)clock_mono_us(), "answer", answer));
    json_object_foreach(json_object_get(r->waiting, path), key, unused) r->ready(r->arg, key);
    json_object_del(r->waiting, path);
    LIST_REMOVE(reading, link);
    pthread_mutex_unlock(&r->lock);
    return POOL_RELEASE;
}

/* False: there is no thread for it. The lock is held. */
static bool ask(struct metrics_client *r, const char *path)
{
    struct reading *reading = mem_alloc(sizeof(*reading));
    *reading = (struct reading){.readings = r, .path = mem_strdup(path)};
    task_init(&reading->task, take, reading_free);
    if (pool_schedule(r->pool, &reading->task, 0)) {
        LIST_INSERT_HEAD(&r->pending, reading, link);
        return true;
    }
    pool_cancel(r->pool, &reading->task);
    reading_free(&reading->task);
    return false;
}

json_t *metrics_client_get(struct metrics_client *r, const char *path, int64_t since_us, const char *key)
{
    json_t *answer = NULL;
    if (!r->source.get)
        return json_string("this node has no metrics");
    pthread_mutex_lock(&r->lock);
    if (json_int_or(INT64_MIN, r->taken, path, "at") >= since_us)
        answer = json_incref(json_at(r->taken, path, "answer"));
    else if (json_object_get(r->waiting, path) || ask(r, path))
        json_object_set_new(json_object_ensure(r->waiting, path), key, json_true());
    else
        answer = json_string("cannot start a thread to fetch the metric");
    pthread_mutex_unlock(&r->lock);
    return answer;
}

void metrics_client_forget(struct metrics_client *r, int64_t before_us)
{
    const char *path;
    json_t *reading;
    void *next;
    pthread_mutex_lock(&r->lock);
    json_object_foreach_safe(r->taken, next, path, reading)
    {
        if (json_int_or(0, reading, "at") < before_us)
            json_object_del(r->taken, path);
    }
    pthread_mutex_unlock(&r->lock);
}
