/* See readings.h. */
#include "controller/readings.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"

#include <pthread.h>

#define THREADS_MAX 8

struct readings {
    struct metrics_source source;
    void (*ready)(void *arg, const char *key);
    void *arg;
    pthread_mutex_t lock;
    pthread_cond_t idle;
    unsigned threads;
    json_t *taken;   /* path -> {"at", "answer"} */
    json_t *waiting; /* path -> the keys that wait for it, as a set */
    json_t *queue;   /* paths that no thread is at yet */
};

struct readings *readings_new(const struct metrics_source *source, void (*ready)(void *arg, const char *key),
                              void *arg)
{
    struct readings *r = mem_alloc(sizeof(*r));
    *r = (struct readings){.source = *source,
                           .ready = ready,
                           .arg = arg,
                           .taken = json_object(),
                           .waiting = json_object(),
                           .queue = json_array()};
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->idle, NULL);
    return r;
}

void readings_free(struct readings *r)
{
    pthread_mutex_lock(&r->lock);
    json_array_clear(r->queue);
    while (r->threads)
        pthread_cond_wait(&r->idle, &r->lock);
    pthread_mutex_unlock(&r->lock);
    json_decref(r->taken);
    json_decref(r->waiting);
    json_decref(r->queue);
    pthread_cond_destroy(&r->idle);
    pthread_mutex_destroy(&r->lock);
    free(r);
}

/* The lock is held, and is released meanwhile. */
static void take_next(struct readings *r)
{
    mem_auto char *path = mem_strdup(json_string_value(json_array_get(r->queue, 0)));
    struct err err = {0};
    json_t *answer = NULL, *unused;
    const char *key;
    json_array_remove(r->queue, 0);
    pthread_mutex_unlock(&r->lock);
    if (r->source.get(r->source.arg, path, &answer, &err))
        answer = json_string(err.message) ?: json_string(err_reason(err.code));
    pthread_mutex_lock(&r->lock);
    json_object_set_new(r->taken, path,
                        json_pack("{sI so}", "at", (json_int_t)clock_mono_us(), "answer", answer));
    json_object_foreach(json_object_get(r->waiting, path), key, unused) r->ready(r->arg, key);
    json_object_del(r->waiting, path);
}

static void *reader_main(void *arg)
{
    struct readings *r = arg;
    pthread_setname_np(pthread_self(), "readings");
    pthread_mutex_lock(&r->lock);
    while (json_array_size(r->queue))
        take_next(r);
    r->threads--;
    pthread_cond_signal(&r->idle);
    pthread_mutex_unlock(&r->lock);
    return NULL;
}

/* False: there is no thread for it. The lock is held. */
static bool ask(struct readings *r, const char *path)
{
    pthread_t thread;
    if (r->threads < THREADS_MAX && !pthread_create(&thread, NULL, reader_main, r)) {
        pthread_detach(thread);
        r->threads++;
    }
    if (r->threads)
        json_array_append_new(r->queue, json_string(path));
    return r->threads;
}

json_t *readings_get(struct readings *r, const char *path, int64_t since_us, const char *key)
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

void readings_forget(struct readings *r, int64_t before_us)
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
